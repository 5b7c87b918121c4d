import { aliasCycleWarnings } from '../combine/alias-cycles.js'
import type { CombineRules } from '../combine/combine.js'
import type { Merged } from '../combine/merge.js'
import { referenceDiagnostics, serviceOf } from '../combine/service-references.js'
import type { ConfigLoad } from '../config-load.js'
import { completeDirectories, pathErrors, pathWarnings, type Disk } from '../disk/disk.js'
import { pathsIn, withoutNamedFiles } from '../named-files.js'
import { configFilesOf, mayNameSecretFiles } from '../private/config-files.js'
import type { ConfigContent } from '../read/content.js'
import type { Diagnostic } from '../types.js'
import { conflictDiagnostics, unresolvedChecks } from './conflicts/conflict-diagnostics.js'
import type { Moment } from './deployment.js'
import { reportFiles } from './file-reports.js'
import type { Memory } from './memory.js'
import type { Occasion } from './occasion.js'
import type { Outcome } from './remember.js'
import type { Removal } from './removals/entry-state.js'
import { heldRemovalWarnings } from './removals/held-warnings.js'
import { heldFiles, heldFileWarning } from './settings/held-files.js'
import { isRejected, type Choice, type Choices, type ContributionOf } from './versions.js'

interface ReportContext {
  /** From before this load. */
  readonly memory: Memory
  readonly disk: Disk
  readonly occasion: Occasion
  readonly moment: Moment
  readonly rules: CombineRules
  readonly contributionOf: ContributionOf
}

/** Describes what should run, and what is wrong. */
export function reportLoad(outcome: Outcome, context: ReportContext): ConfigLoad {
  const { changes, settings, conflicts, removals, waiting } = outcome
  const { memory, disk, moment, contributionOf } = context
  const { process } = disk
  const { running } = settings
  const { choices } = conflicts

  const errorsOfPaths = pathErrors(disk)
  const { undeclaredServices, diagnostics: ofEntries } = reportEntries(outcome, context)
  const others = [
    ...process.flagSettings.diagnostics,
    ...errorsOfPaths,
    ...pathWarnings(disk),
    ...skippedFileWarnings(disk, choices),
    ...settings.diagnostics,
    ...ofEntries,
  ]
  const { unsettled } = waiting
  const { files, diagnostics } = reportFiles(choices, others, { disk, unsettled, contributionOf })

  const hasChanges = changes.saved.length > 0 || changes.deleted.length > 0
  return {
    settings: running?.settings,
    liveSettings: running?.liveSettings,
    declared: {
      ...removals.entries.declared,
      access: running?.access ?? new Map(),
      configFiles: {
        ...configFilesOf(process, choices.filter(mayNameSecrets).flatMap(contentsOf)),
        complete: completeDirectories(disk),
      },
    },
    files,
    revisionFiles: disk.revisionFiles,
    diagnostics,
    expandsEnv: process.expansion !== undefined,
    secrets: process.secrets,
    settingsRejected: settings.isRejected,
    mayStart:
      running !== undefined
      && errorsOfPaths.length === 0
      && !ofEntries.some(({ code }) => code === 'scripts-disabled')
      && (memory.isRestart || choices.filter(isRejected).every(({ chosen }) => chosen !== undefined)),
    isDelayed: moment.mayDelay && !hasChanges,
    savedFiles: new Set(changes.saved.filter(({ hash }) => hash !== '').map(({ path }) => path)),
    removedOrigins: new Set(removals.entries.removals.map(({ declared }) => declared.origin)),
    undeclaredServices,
    waiting: waiting.paths,
    leavingChecks: new Set(removals.entries.removals.filter(isLeavingCheck).map(({ id }) => id)),
    wakeAt: waiting.wakeAt,
    settingOrigin: originsOf(running?.merged),
  }
}

/** Reports what is wrong between the entries of different files. */
function reportEntries({ settings, conflicts, removals }: Outcome, { memory, occasion, rules }: ReportContext) {
  const { cause, knownServices } = occasion
  const { services } = removals.entries.declared
  const { combined } = conflicts
  const { unresolved, reported } = unresolvedChecks(conflicts, services, cause === 'start' && !memory.isRestart)
  const held = heldFiles(conflicts, settings)
  const diagnostics = [
    ...[...held].map(heldFileWarning),
    ...conflictDiagnostics(conflicts, rules),
    ...(reported.length === 0 ? [] : referenceDiagnostics(reported, services, knownServices(), rules.partial === true)),
    ...heldRemovalWarnings(removals.entries, held),
    ...(combined.mayHaveAliases ? aliasCycleWarnings(combined.declared) : []),
  ]
  const undeclaredServices = new Map(unresolved.map(serviceOf).map(id => [id, knownServices().has(id)]))
  return { diagnostics, undeclaredServices }
}

const isLeavingCheck = ({ list, state }: Removal): boolean =>
  list === 'checks' && (state === 'delayed' || state === 'settling')

/** The newest content, and the running one if that differs. */
const contentsOf = ({ file: { content }, chosen }: Choice): readonly ConfigContent[] =>
  chosen === undefined || chosen.content === content ? [content] : [content, chosen.content]

const mayNameSecrets = (choice: Choice): boolean => contentsOf(choice).some(mayNameSecretFiles)

const namesPaths = (choice: Choice): boolean => contentsOf(choice).some(content => pathsIn(content).length > 0)

/** A skipped file gets no warning if a flag or a config file names it. */
function skippedFileWarnings({ skipped, process, lookup }: Disk, choices: Choices): readonly Diagnostic[] {
  const { first, last } = process.flagSettings
  const warnings = [...skipped.values()].filter(warning => warning !== undefined)
  const flags = [first, last].map(written => ({ file: '', written }))
  return withoutNamedFiles(warnings, () => [...flags, ...choices.filter(namesPaths).flatMap(contentsOf)], lookup)
}

/** A separate function, so that the closure retains nothing else from the load. */
const originsOf =
  (merged: Merged | undefined): ConfigLoad['settingOrigin'] =>
  key =>
    merged?.origin(key)
