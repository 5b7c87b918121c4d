import fs from 'node:fs'
import { flagIsSet, type ParsedFlags } from '../lib/process/flags.js'
import { SecretValues } from '../lib/text/secret-values.js'
import { aliasCycleWarnings } from './combine/alias-cycles.js'
import type { ClaimKind, CombineRules } from './combine/combine.js'
import type { EnvVariables } from './read/expand.js'
import type { EntryLimits } from './complete/entries.js'
import { FileSet, type WatchTargets } from './fallback/file-set.js'
import { flagSettings, type FlagSettings } from './read/flag-settings.js'
import { withoutKeyFiles } from './key-file-findings.js'
import { reportFiles, type LoadedFile } from './load-report.js'
import type { Merged } from './combine/merge.js'
import type { Combination } from './combine/recombine.js'
import type { InterfaceAddress } from './resolve/interface-address.js'
import type { AgentHistory } from './resolve/mode.js'
import type { Settings } from './settings.js'
import { previousSettingsKey, readPreviousSettings } from './fallback/previous-settings.js'
import { SettingsLoader, type LoadedSettings, type RunningSettings } from './settings-loader.js'
import { conflictsBetween, initialChoices, resolveConflicts, type VersionChoice } from './fallback/choose-versions.js'
import type { ConfigFormat } from './read/syntax/index.js'
import { TrackedFile, type LoadTiming } from './fallback/tracked-file.js'
import type { Declared, Diagnostic, Origin } from './types.js'

export interface LastGood {
  readonly path: string
  readonly text: string
}

/**
 * Persists each file's last valid content across restarts. `set` is called for each newly applied file, thousands of
 * times on first start, so implementations should batch writes. Passing undefined deletes the entry.
 */
export interface LastGoodStore {
  all(): readonly LastGood[]
  set(path: string, text: string | undefined): void
}

export interface SourceInput {
  /** Files and directories in order, from `configPaths(flags)`. */
  readonly paths: readonly string[]
  readonly format?: ConfigFormat
  /** These are only some of the agent's files, so anything the others could supply is a warning instead of an error. */
  readonly partial?: boolean
  /** The variables for references such as `${NAME}`. If omitted, nothing is expanded. */
  readonly expandFrom?: EnvVariables
  readonly flags: ParsedFlags
  readonly hostname: string
  /**
   * Returns this machine's addresses, e.g. `machineInterfaces`. If omitted, as for `validate`, interfaces are never
   * queried.
   */
  readonly interfaces?: () => readonly InterfaceAddress[]
  readonly lastGood: LastGoodStore
  /** IDs of services that exist without a file, which checks in files may refer to. */
  readonly knownServices?: () => Iterable<string>
  /**
   * Reads the agent's previous role from a data directory. Called once per directory, since the role does not change
   * while an agent runs. Omitted if no role is known, as for `validate`.
   */
  readonly history?: (dataDir: string) => AgentHistory
}

export interface ConfigLoad {
  /**
   * The runtime settings; the same object while they are unchanged. Undefined if the files have no complete, valid
   * settings and the previous ones cannot be used.
   */
  readonly settings: Settings | undefined
  /** Entries of unchanged files are the same objects as before. */
  readonly declared: Declared
  readonly files: readonly LoadedFile[]
  /** All diagnostics, including those in `files`, sorted by file and line. */
  readonly diagnostics: readonly Diagnostic[]
  /**
   * Changed HCL files that dropped running entries. The entries are removed at `at` (monotonic ms) unless the file
   * declares them again.
   */
  readonly waiting: readonly { readonly path: string; readonly at: number }[]
  /** Returns the position that sets a dotted key in `settings`; undefined for defaults and flags. */
  readonly settingOrigin: (key: string) => Origin | undefined
  readonly expandsEnv: boolean
  /** The secrets that references have yielded; the same object for all loads. Diagnostics are already masked. */
  readonly secrets: SecretValues
  /** The configured settings are invalid or incomplete, and none of them were applied. */
  readonly settingsRejected: boolean
  /**
   * Whether an agent may start: the settings are complete, every path exists, no file has a disallowed script check,
   * and no file is rejected. Rejected files are tolerated on a restart (when last good contents exist), so that what
   * ran before runs again.
   */
  readonly mayStart: boolean
}

interface Evaluation {
  readonly load: ConfigLoad
  readonly choices: readonly VersionChoice[]
  readonly combined: Combination
  readonly loadedSettings: LoadedSettings
}

const defaultOutputSize = 4096
/** For results that do not depend on limits, such as the set of IDs. */
const anyLimits: EntryLimits = { checkOutputMaxSize: defaultOutputSize }

/**
 * Loads and reloads config files and determines what should run. Reads are synchronous and limited to changed files.
 */
export class ConfigSource {
  readonly #input: SourceInput
  readonly #settings: SettingsLoader
  readonly #flags: FlagSettings
  readonly #files: FileSet
  readonly #fragments: readonly TrackedFile[]
  readonly #restart: boolean
  readonly #secrets = new SecretValues()
  #running: RunningSettings | undefined
  #combined: Combination | undefined
  readonly #choices: VersionChoice[] = []
  #paths = new Set<string>()
  /** The file list that {@link #paths} was built from. */
  #persistedFiles: readonly TrackedFile[] | undefined

  constructor(input: SourceInput) {
    this.#input = input
    const stored = textsOf(input.lastGood)
    this.#restart = stored.size > 0
    this.#paths = new Set(stored.keys())
    this.#paths.delete(previousSettingsKey)
    this.#flags = flagSettings(input.flags)
    const expansion = input.expandFrom && { env: input.expandFrom, secrets: this.#secrets }
    this.#files = new FileSet(input.paths, input.format, stored, expansion)
    const { history } = input
    const environment = {
      hostname: input.hostname,
      dev: flagIsSet(input.flags, 'dev'),
      interfaces: input.interfaces,
      kindOf,
      partial: input.partial === true,
      ...(history !== undefined && { history: memoize(history) }),
    }
    this.#fragments = (input.flags.values.get('hcl') ?? []).map((text, i) => {
      const file = new TrackedFile(i === 0 ? '-hcl' : `-hcl[${i + 1}]`, 'hcl', undefined, expansion)
      file.update(Buffer.from(text))
      return file
    })
    this.#settings = new SettingsLoader({
      ...{ flags: input.flags, flagSettings: this.#flags, fragments: this.#fragments, environment, expansion },
      isRestart: this.#restart,
      previous: () => readPreviousSettings(textsOf(input.lastGood), input.paths, input.format),
    })
  }

  /** The paths to watch; may change with each load. */
  get watchTargets(): WatchTargets {
    return this.#files.watchTargets
  }

  /**
   * Rereads the changed files, or only those in `changed` (paths as the watcher reports them), validates the whole
   * configuration and returns what should run. Never throws because of file contents.
   *
   * The caller is expected to apply the result: it is persisted as last good and becomes the fallback for files that
   * break later. With `now` (monotonic ms), entries dropped from an HCL file are removed only two seconds after its
   * last change, because a partly written HCL file can be valid.
   */
  load(changed?: ReadonlySet<string>, now?: number): ConfigLoad {
    const { load, choices, combined, loadedSettings } = this.#evaluate(changed, now ?? 'at once')
    this.#running = loadedSettings.running
    if (loadedSettings.record !== undefined)
      this.#input.lastGood.set(previousSettingsKey, JSON.stringify(loadedSettings.record))
    this.#combined = combined
    this.#persist(choices)
    return load
  }

  /** Returns what `load` would, without persisting anything or changing the fallbacks. */
  preview(): ConfigLoad {
    return this.#evaluate(undefined, 'preview').load
  }

  #evaluate(changed: ReadonlySet<string> | undefined, timing: LoadTiming): Evaluation {
    const skipped = this.#files.refresh(changed, timing)
    const files = [...this.#files.files, ...this.#fragments]
    if (changed === undefined) for (const file of files) file.refreshReferences()
    for (const file of files) file.chooseCandidate(timing, anyLimits)
    const limits = { checkOutputMaxSize: this.#outputLimit(files) }
    const choices = initialChoices(files, limits, this.#choices)
    const loadedSettings = this.#settings.load(choices, limits, this.#running)
    const { settings, merged } = loadedSettings.running ?? {}
    const rules = {
      ...this.#rules(settings?.enableLocalScriptChecks ?? loadedSettings.scriptsEnabled, files),
      settings,
    }
    const combined = resolveConflicts(choices, limits, rules, this.#combined)
    const clean =
      !combined.demoted
      && combined.problems.length === 0
      && choices.every(({ file, content }) => content === file.candidate)
    const conflicts = clean
      ? []
      : [...combined.problems, ...conflictsBetween(files, limits, rules)].map(conflict => conflict.diagnostic)
    const pathErrors = this.#files.pathErrors
    const { reports, diagnostics } = reportFiles(
      choices,
      limits,
      [
        ...this.#flags.diagnostics,
        ...pathErrors,
        ...this.#files.pathWarnings,
        ...withoutKeyFiles(skipped, combined.declared.objects),
        ...loadedSettings.diagnostics,
        ...conflicts,
        ...aliasCycleWarnings(combined.declared),
      ],
      { kindOf, secrets: this.#secrets },
    )
    const mayStart =
      settings !== undefined
      && pathErrors.length === 0
      && !conflicts.some(conflict => conflict.code === 'scripts-disabled')
      && (this.#restart || reports.every(report => report.state !== 'refused'))
    return {
      choices,
      combined,
      loadedSettings,
      load: {
        settings,
        declared: { ...combined.declared, access: loadedSettings.running?.access ?? new Map() },
        files: reports,
        diagnostics,
        expandsEnv: this.#input.expandFrom !== undefined,
        secrets: this.#secrets,
        settingsRejected: loadedSettings.isRejected,
        mayStart,
        waiting: files.flatMap(({ path, settledAt }) => (settledAt === undefined ? [] : { path, at: settledAt })),
        settingOrigin: originsOf(merged),
      },
    }
  }

  /** Returns `check_output_max_size`, which is needed to complete checks before the settings are resolved. */
  #outputLimit(files: readonly TrackedFile[]): number {
    let limit: unknown = defaultOutputSize
    for (const { candidate } of files) limit = candidate.settings?.check_output_max_size ?? limit
    const effective = this.#flags.last.check_output_max_size ?? limit
    return typeof effective === 'number' && Number.isInteger(effective) && effective > 0 ? effective : defaultOutputSize
  }

  #rules(scriptsAllowed: boolean, files: readonly TrackedFile[]): CombineRules {
    const before = this.#combined
    const storedIds = new Map<string, DeclaredIds>()
    const wasDeclaredIn = (path: string, kind: ClaimKind, id: string): boolean => {
      const ids = storedIds.get(path) ?? lastGoodIds(files.find(file => file.path === path))
      storedIds.set(path, ids)
      return ids[kind].has(id)
    }
    let known: ReadonlySet<string> | undefined
    return {
      scriptsAllowed,
      partial: this.#input.partial === true,
      externalServiceIds: () => (known ??= new Set(this.#input.knownServices?.() ?? [])),
      owner: (kind, id, candidates) => {
        if (before !== undefined)
          return kind === 'check' ? before.checkFile(id) : before.declared[`${kind}s`].get(id)?.origin.file
        const owners = candidates.filter(path => wasDeclaredIn(path, kind, id))
        return owners.length === 1 ? owners[0] : undefined
      },
    }
  }

  /** Records the running contents and the fallbacks. */
  #persist(choices: readonly VersionChoice[]): void {
    for (const { file, content } of choices) {
      file.running = content
      if (content === undefined || this.#fragments.includes(file) || file.isStored(content.text)) continue
      file.setStored(content.text)
      this.#input.lastGood.set(file.path, content.text)
    }
    const hasPathErrors = this.#files.pathErrors.length > 0
    // Nothing to do if the file list is unchanged since the last load.
    if (this.#persistedFiles === this.#files.files) return
    this.#persistedFiles = hasPathErrors ? undefined : this.#files.files
    const paths = new Set(choices.map(({ file }) => file.path))
    if (!hasPathErrors) for (const path of this.#paths) if (!paths.has(path)) this.#input.lastGood.set(path, undefined)
    this.#paths = hasPathErrors ? new Set([...this.#paths, ...paths]) : paths
  }
}

const textsOf = (store: LastGoodStore): ReadonlyMap<string, string> =>
  new Map(store.all().map(({ path, text }) => [path, text]))

type DeclaredIds = Readonly<Record<ClaimKind, ReadonlySet<string>>>

const noIds: DeclaredIds = { service: new Set(), check: new Set(), template: new Set(), object: new Set() }

/** Returns the IDs in a file's last valid content. */
function lastGoodIds(file: TrackedFile | undefined): DeclaredIds {
  const fallback = file?.fallback
  if (file === undefined || fallback?.ok !== true) return noIds
  const { services, checks, templates, objects } = file.contribution(fallback, anyLimits)
  return {
    service: new Set(services.map(({ claim }) => claim.id)),
    template: new Set(templates.map(({ claim }) => claim.id)),
    object: new Set(objects.map(({ claim }) => claim.id)),
    check: new Set([
      ...checks.map(({ claim }) => claim.id),
      ...services.flatMap(service => service.checks.map(({ id }) => id)),
    ]),
  }
}

function memoize<Result>(compute: (key: string) => Result): (key: string) => Result {
  const cache = new Map<string, Result>()
  return key => {
    const known = cache.get(key)
    if (known !== undefined) return known
    const result = compute(key)
    cache.set(key, result)
    return result
  }
}

/** A separate function, so that the closure retains nothing else from the load. */
const originsOf =
  (merged: Merged | undefined): ConfigLoad['settingOrigin'] =>
  key =>
    merged?.origin(key)

function kindOf(path: string): 'file' | 'folder' | 'nothing' {
  try {
    return fs.statSync(path).isDirectory() ? 'folder' : 'file'
  } catch {
    return 'nothing'
  }
}
