import { isDeepStrictEqual } from 'node:util'
import { isFragment, type Disk } from '../../disk/disk.js'
import type { ConfigContent } from '../../read/content.js'
import type { ResolvedSettings } from '../../resolve/index.js'
import type { Settings } from '../../settings.js'
import type { Diagnostic } from '../../types.js'
import { fallBack, isRejected, type Choice, type Choices } from '../versions.js'
import {
  changedKeys,
  enablesScripts,
  exposureOf,
  hasInvalidSettings,
  isUnusable,
  lacksKeys,
  settingsBlockedBy,
} from './guards.js'
import { inheritSettings, inheritSetup } from './inherit-settings.js'
import type { PreviousSettings, Setup } from './previous-settings.js'
import { ownerPaths } from './record-owner.js'
import { mergeSettings, resolveSettings, retainedIn } from './resolve-settings.js'
import type { Resolution, RunningSettings, SettingsState, SetupState } from './settings-state.js'
import { isDeployedFile, isSetupFile, retainedWarning } from './setup-files.js'

export interface SettingsContext {
  readonly disk: Disk
  readonly isRestart: boolean
  /** The running contents of the deleted files that have not taken effect yet. */
  readonly deleted: readonly ConfigContent[]
  /** A blank file into which settings may have moved. It counts as unreadable if a setting is gone. */
  readonly blankFile: string | undefined
}

interface SettingsDecision {
  readonly settings: SettingsState
  /** If the settings are invalid, the files that changed them have fallen back. */
  readonly choices: Choices
}

/** The settings that the chosen versions ask for. */
interface Proposal {
  /** The files that have settings, or may have some. */
  readonly choices: readonly Choice[]
  readonly setup: SetupState
  readonly resolution: Resolution
  /** Undefined if a file or a flag has an invalid setting. */
  readonly valid: Settings | undefined
  readonly heldBy: string | undefined
  /** A file that may have settings which cannot be read. */
  readonly unknown: string | undefined
}

/**
 * Applies agent settings all or nothing. While any are invalid or unknown, those of the last complete configuration
 * stay in force, also across a restart.
 */
export function decideSettings(before: SettingsState, choices: Choices, context: SettingsContext): SettingsDecision {
  const { disk, deleted, isRestart } = context
  if (deleted.some(({ settings }) => settings !== undefined))
    return { settings: postpone(before, choices, context), choices }

  const proposal = propose(before, choices, context)
  const { valid, unknown } = proposal
  // An invalid file prevents a first start anyway, and the other files' settings help to report all errors.
  const isFirstStart = before.running === undefined && !isRestart
  const isAccepted = valid !== undefined && (unknown === undefined || isFirstStart)
  const state = isAccepted ? accept(before, proposal, valid, disk) : reject(before, proposal, disk)
  const diagnostics = [...state.diagnostics, ...missingFileNotices(proposal.resolution, state.running, disk)]
  return {
    settings: { ...state, diagnostics, inherited: state.running === undefined ? before.inherited : undefined },
    choices: valid === undefined ? choices.map(withoutNewSettings, disk.fragments) : choices,
  }
}

/** All settings wait for a deleted file that has some. Only a revocation applies at once. */
function postpone(before: SettingsState, choices: Choices, context: SettingsContext): SettingsState {
  const { disk, deleted, blankFile } = context
  const present = [...choices.filter(concernsSettings).map(effectiveContent), ...deleted]
  const missing = missingSetupFiles(before.setup, choices).filter(one => !deleted.some(({ file }) => file === one.file))
  const resolution = resolveSettings({ present, missing }, before, disk)
  const running = before.running && withRevocations(before.running, resolution.live)
  return { ...before, running, resolution, heldBy: blankFile }
}

function propose(before: SettingsState, all: Choices, { disk, blankFile }: SettingsContext): Proposal {
  const choices = all.filter(concernsSettings)
  const present = choices.map(effectiveContent)
  const setup = before.running === undefined ? inheritSetup(before, present, disk) : before.setup
  const missing = missingSetupFiles(setup, all)
  const resolution = resolveSettings({ present, missing }, before, disk)
  const hasErrors = hasInvalidFlags(disk) || choices.some(hasRejectedSettings) || missing.some(isUnusable)
  const heldBy = blankFile !== undefined && dropsSettings(before, resolution, disk) ? blankFile : undefined
  const unknown = choices.find(mayHideSettings)?.file.path ?? heldBy
  return { choices, setup, resolution, valid: hasErrors ? undefined : resolution.resolved.settings, heldBy, unknown }
}

function accept(before: SettingsState, proposal: Proposal, settings: Settings, disk: Disk): SettingsState {
  const { setup, resolution } = proposal
  const { present, missing, merged, resolved, live } = resolution
  const { command } = setup
  const { running } = before
  const own = [...missing, ...present].filter(({ file }) => !isDeployedFile(file, disk.process))
  return {
    ...before,
    running: {
      settings: reuse(running?.settings, settings),
      liveSettings: reuse(running?.liveSettings, live.unvalidated),
      access: live.access,
      merged,
      atStart: running?.atStart ?? merged.value,
    },
    isRejected: false,
    heldBy: undefined,
    scriptsEnabled: enablesScripts(resolution.merged.value),
    diagnostics: resolved.diagnostics,
    setup: { command, files: own.filter(({ file }) => isSetupFile(file, command)) },
    resolution,
    record: running?.merged === merged ? before.record : recordOf(proposal, command, disk),
  }
}

function reject(before: SettingsState, proposal: Proposal, disk: Disk): SettingsState {
  const { choices, setup, resolution, valid, heldBy, unknown } = proposal
  const { running, errors = [] } =
    before.inherited !== undefined && !hasInvalidFlags(disk)
      ? inheritSettings(before.inherited, choices, resolution, disk)
      : { running: before.running && withRevocations(before.running, resolution.live) }
  const blocked = valid && running ? changedKeys(running.merged.value, resolution.merged.value) : []
  const notices = unknown !== undefined && blocked.length > 0 ? [settingsBlockedBy(unknown, blocked)] : []
  return {
    ...before,
    running,
    isRejected: valid === undefined || blocked.length > 0,
    heldBy,
    scriptsEnabled: enablesScripts(resolution.merged.value),
    diagnostics: [...resolution.resolved.diagnostics, ...errors, ...notices],
    setup,
    // At a start, the resolution has assumed that the agent starts with the newest files.
    resolution: before.running === undefined ? undefined : resolution,
  }
}

const concernsSettings = (choice: Choice): boolean =>
  isRejected(choice) || choice.candidate.content.settings !== undefined

/** The valid settings of a file that cannot run still help to report all errors. */
const effectiveContent = ({ chosen, candidate }: Choice): ConfigContent => (chosen ?? candidate).content

const hasRejectedSettings = (choice: Choice): boolean =>
  isRejected(choice) && (choice.candidate.content.settings ?? choice.chosen?.content.settings) !== undefined

/** Whether an invalid file may hold settings that cannot be read from it. */
function mayHideSettings({ candidate, chosen }: Choice): boolean {
  if (chosen === candidate) return false
  const { content } = candidate
  if (content.parsed) return hasInvalidSettings(content)
  // The file cannot be parsed. Its last valid version, if there is one, can stand in for it, unless the new text
  // appears to contain a security setting.
  return chosen === undefined || /\b(acl|encrypt|tls|join_token_file)["']?\s*[:={]/i.test(content.text)
}

/** Whether a file's candidate is chosen, and has not run yet, while it or the last valid version has settings. */
const hasNewSettings = ({ chosen, candidate, lastGood }: Choice): boolean =>
  chosen === candidate && chosen !== lastGood && (chosen.content.settings ?? lastGood?.content.settings) !== undefined

/** @param fragments they are never stored, so after a restart they would have no version to fall back to */
function withoutNewSettings(choice: Choice, fragments: Disk['fragments']): Choice {
  const isUnstored = choice.lastGood === undefined && fragments.includes(choice.file)
  return hasNewSettings(choice) && !isUnstored ? fallBack(choice) : choice
}

const hasInvalidFlags = ({ process, fragments }: Disk): boolean =>
  process.flagSettings.diagnostics.some(({ severity }) => severity === 'error')
  || fragments.some(({ content }) => !content.ok)

/** A file that returns blank, as at the start of a copy, is still missing. */
const missingSetupFiles = ({ files }: SetupState, { items }: Choices): readonly ConfigContent[] =>
  files.filter(({ file }) => !items.some(({ chosen }) => chosen?.file === file && !chosen.content.blank))

function dropsSettings({ running, inherited }: SettingsState, { merged }: Resolution, disk: Disk): boolean {
  const previous = running?.merged ?? mergeSettings({ present: inherited?.files ?? [], missing: [] }, disk)
  return lacksKeys(merged.value, previous.value)
}

const reuse = (before: Settings | undefined, next: Settings): Settings =>
  before !== undefined && isDeepStrictEqual(before, next) ? before : next

/** Applies a valid `acl.declared` by itself if it drops or changes an object, since a revocation must not wait. */
function withRevocations(running: RunningSettings, { access, diagnostics }: ResolvedSettings): RunningSettings {
  const isValid = !diagnostics.some(({ severity, key }) => severity === 'error' && key?.startsWith('acl.declared'))
  const revokes = [...running.access].some(
    ([id, one]) => !isDeepStrictEqual(one.definition, access.get(id)?.definition),
  )
  return isValid && revokes ? { ...running, access } : running
}

function recordOf({ choices, resolution }: Proposal, setup: Setup, disk: Disk): PreviousSettings {
  const files = choices.flatMap(({ file: { path, format }, chosen }) =>
    chosen?.content.settings === undefined || isFragment(disk, path) ? [] : { path, format, text: chosen.content.text },
  )
  const missing = resolution.missing.map(({ file, text }) => ({ path: file, format: 'json', text }) as const)
  const paths = ownerPaths(disk.process.flags, resolution.live.unvalidated.dataDir)
  return { files, exposure: exposureOf(resolution.merged.value), setup, missing, paths }
}

function missingFileNotices(
  files: Resolution,
  running: RunningSettings | undefined,
  disk: Disk,
): readonly Diagnostic[] {
  if (running === undefined) return files.missing.flatMap(({ diagnostics }) => diagnostics)
  return retainedIn(files, disk).map(one => retainedWarning(one, running.liveSettings.dataDir))
}
