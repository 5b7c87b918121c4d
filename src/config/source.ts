import fs from 'node:fs'
import { errorCode } from '../lib/errors.js'
import { flagIsSet, type ParsedFlags } from '../lib/process/flags.js'
import { keysIn } from './own-keys.js'
import { SecretValues } from '../lib/text/secret-values.js'
import { aliasCycleWarnings } from './combine/alias-cycles.js'
import type { ClaimKind, CombineRules } from './combine/combine.js'
import type { EnvVariables, Expansion } from './read/expand.js'
import type { EntryLimits } from './complete/entries.js'
import { lastGoodEntries, lastGoodIds, type DeclaredIds } from './fallback/last-good-entries.js'
import { removalRecordKey } from './fallback/removal-record.js'
import { RemovalTracker, type RemovalInput, type RemovalResult } from './fallback/removal-tracker.js'
import { formatOf } from './read/listing.js'
import { FileSet, type WatchTargets } from './fallback/file-set.js'
import { flagSettings, type FlagSettings } from './read/flag-settings.js'
import { withoutNamedFiles, type NamingContent } from './named-files.js'
import { configFilesOf } from './private/config-files.js'
import { reportFiles } from './load-report.js'
import type { Merged } from './combine/merge.js'
import type { Combination } from './combine/recombine.js'
import type { InterfaceAddress } from './resolve/interface-address.js'
import type { AgentHistory } from './resolve/mode.js'
import { previousSettingsKey, readPreviousSettings } from './fallback/previous-settings.js'
import { SettingsLoader, type LoadedSettings } from './settings-loader.js'
import {
  conflictDiagnostics,
  initialChoices,
  resolveConflicts,
  undeclaredServices,
  type VersionChoice,
} from './fallback/choose-versions.js'
import type { ConfigFormat } from './read/syntax/index.js'
import { TrackedFile, type LoadTiming } from './fallback/tracked-file.js'
import type { ConfigLoad } from './config-load.js'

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

interface Evaluation {
  readonly load: ConfigLoad
  readonly choices: readonly VersionChoice[]
  readonly combined: Combination
  readonly loadedSettings: LoadedSettings
  readonly removals: RemovalResult
  /** The deleted files that have not taken effect yet. */
  readonly deleted: readonly TrackedFile[]
}

/** The last good contents that are no files. */
const recordKeys: readonly string[] = [previousSettingsKey, removalRecordKey]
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
  readonly #removals: RemovalTracker
  readonly #expansion: Expansion | undefined
  readonly #fragments: readonly TrackedFile[]
  readonly #restart: boolean
  readonly #secrets = new SecretValues()
  #loadedSettings: LoadedSettings | undefined
  #removalRecord: string | undefined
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
    for (const key of recordKeys) this.#paths.delete(key)
    this.#removalRecord = stored.get(removalRecordKey)
    this.#flags = flagSettings(input.flags)
    const expansion = input.expandFrom && { env: input.expandFrom, secrets: this.#secrets }
    this.#files = new FileSet(input.paths, input.format, stored, expansion)
    this.#expansion = expansion
    this.#removals = new RemovalTracker(this.#files)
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
      flags: input.flags,
      flagSettings: this.#flags,
      fragments: this.#fragments,
      environment,
      expansion,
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
   * break later. With `changed` and `now` (monotonic ms), the files may still be changing, so a deleted file and the
   * entries dropped from an HCL file take effect in a later load; see {@link ConfigLoad.waiting}.
   */
  load(changed?: ReadonlySet<string>, now?: number): ConfigLoad {
    const timing = changed === undefined || now === undefined ? 'at once' : now
    const { load, choices, combined, loadedSettings, removals, deleted } = this.#evaluate(changed, timing, now ?? 0)
    const { lastGood } = this.#input
    this.#loadedSettings = loadedSettings
    if (loadedSettings.record !== undefined) lastGood.set(previousSettingsKey, JSON.stringify(loadedSettings.record))
    const removalRecord = this.#removals.commit(removals, timing)
    if (removalRecord !== this.#removalRecord) lastGood.set(removalRecordKey, removalRecord)
    this.#removalRecord = removalRecord
    this.#combined = combined
    this.#persist(choices, deleted)
    return load
  }

  /** Returns what `load` would, without persisting anything or changing the fallbacks. */
  preview(now = 0): ConfigLoad {
    return this.#evaluate(undefined, 'preview', now).load
  }

  #evaluate(changed: ReadonlySet<string> | undefined, timing: LoadTiming, now: number): Evaluation {
    const skipped = this.#files.refresh(changed, timing)
    const saved = timing === 'preview' ? [] : this.#files.drainChanged()
    const { deleted, isDelayed } = this.#removals.recordChanges(saved, timing, now)
    const files = [...this.#files.files, ...this.#fragments]
    if (changed === undefined) for (const file of files) file.refreshReferences()
    for (const file of files) file.chooseCandidate(timing, anyLimits)
    for (const settings of [this.#flags.last, ...files.map(({ newest }) => newest.settings)])
      for (const key of keysIn(settings)) this.#secrets.addKey(key)
    const limits = { checkOutputMaxSize: this.#outputLimit(files) }
    const choices = initialChoices(files, limits, this.#choices)
    const loadedSettings = this.#loadSettings(choices, limits, deleted)
    const { settings, merged, access = new Map<string, never>() } = loadedSettings.running ?? {}
    const scriptsAllowed = settings?.enableLocalScriptChecks ?? loadedSettings.scriptsEnabled
    const rules = { ...this.#rules(scriptsAllowed, files, () => this.#removals.delayedServices(timing, now)), settings }
    const combined = resolveConflicts(choices, limits, rules, this.#combined)
    const removals = this.#removals.evaluate({ combined, choices, timing, now, ...this.#lastGoodReads(limits, rules) })
    const conflicts = conflictDiagnostics(choices, combined, limits, rules)
    const pathErrors = this.#files.pathErrors
    const { reports, diagnostics } = reportFiles(
      choices,
      limits,
      [
        ...this.#flags.diagnostics,
        ...pathErrors,
        ...this.#files.pathWarnings,
        ...withoutNamedFiles(skipped, () => allContents(this.#flags, choices)),
        ...loadedSettings.diagnostics,
        ...conflicts,
        ...removals.warnings,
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
      removals,
      deleted,
      load: {
        settings,
        declared: { ...removals.declared, access, configFiles: configFilesOf(this.#input, choices) },
        files: reports,
        diagnostics,
        expandsEnv: this.#input.expandFrom !== undefined,
        secrets: this.#secrets,
        settingsRejected: loadedSettings.isRejected,
        mayStart,
        isDelayed,
        savedFiles: new Set(saved.flatMap(({ path, signature }) => (signature === undefined ? [] : path))),
        undeclaredServices: undeclaredServices(choices, limits, combined),
        waiting: waitingFiles(files, removals),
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

  #loadSettings(
    choices: readonly VersionChoice[],
    limits: EntryLimits,
    deleted: readonly TrackedFile[],
  ): LoadedSettings {
    const before = this.#loadedSettings
    const contents = deleted.flatMap(({ running }) => (running?.settings === undefined ? [] : running))
    return before !== undefined && contents.length > 0
      ? this.#settings.postpone(choices, contents, before)
      : this.#settings.load(choices, limits, before?.running)
  }

  #lastGoodReads(limits: EntryLimits, rules: CombineRules): Pick<RemovalInput, 'stored' | 'read'> {
    return {
      stored: () => textsOf(this.#input.lastGood),
      read: (path, text) => {
        const file = new TrackedFile(path, formatOf(path, this.#input.format) ?? 'json', text, this.#expansion)
        return recordKeys.includes(path) ? [] : lastGoodEntries(file, limits, rules)
      },
    }
  }

  #rules(scriptsAllowed: boolean, files: readonly TrackedFile[], delayed: () => readonly string[]): CombineRules {
    const before = this.#combined
    const storedIds = new Map<string, DeclaredIds>()
    const wasDeclaredIn = (path: string, kind: ClaimKind, id: string): boolean => {
      const ids =
        storedIds.get(path)
        ?? lastGoodIds(
          files.find(file => file.path === path),
          anyLimits,
        )
      storedIds.set(path, ids)
      return ids[kind].has(id)
    }
    let known: ReadonlySet<string> | undefined
    return {
      scriptsAllowed,
      partial: this.#input.partial === true,
      externalServiceIds: () => (known ??= new Set([...(this.#input.knownServices?.() ?? []), ...delayed()])),
      owner: (kind, id, candidates) => {
        if (before !== undefined)
          return kind === 'check' ? before.checkFile(id) : before.declared[`${kind}s`].get(id)?.origin.file
        const owners = candidates.filter(path => wasDeclaredIn(path, kind, id))
        return owners.length === 1 ? owners[0] : undefined
      },
    }
  }

  /** Records the running contents and the fallbacks. */
  #persist(choices: readonly VersionChoice[], deleted: readonly TrackedFile[]): void {
    for (const { file, content } of choices) {
      file.running = content
      if (content === undefined || this.#fragments.includes(file) || file.isStored(content.text)) continue
      file.setStored(content.text)
      this.#input.lastGood.set(file.path, content.text)
    }
    const hasPathErrors = this.#files.pathErrors.length > 0
    // Nothing to do if the file list is unchanged since the last load.
    if (this.#persistedFiles === this.#files.files) return
    this.#persistedFiles = hasPathErrors || deleted.length > 0 ? undefined : this.#files.files
    const paths = new Set([...choices.map(({ file }) => file), ...deleted].map(({ path }) => path))
    if (!hasPathErrors) for (const path of this.#paths) if (!paths.has(path)) this.#input.lastGood.set(path, undefined)
    this.#paths = hasPathErrors ? new Set([...this.#paths, ...paths]) : paths
  }
}

/** The flags, and the newest and the running content of each file. */
const allContents = ({ first, last }: FlagSettings, choices: readonly VersionChoice[]): readonly NamingContent[] => [
  { file: '', written: first },
  { file: '', written: last },
  ...choices.map(({ file }) => file.newest),
  ...choices.filter(({ file, content }) => content !== file.newest).flatMap(({ content }) => content ?? []),
]

const waitingFiles = (files: readonly TrackedFile[], { waiting }: RemovalResult): ConfigLoad['waiting'] => [
  ...files.flatMap(({ path, settledAt }) => (settledAt === undefined ? [] : { path, at: settledAt })),
  ...[...waiting].map(([path, at]) => ({ path, at })),
]

const textsOf = (store: LastGoodStore): ReadonlyMap<string, string> =>
  new Map(store.all().map(({ path, text }) => [path, text]))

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

function kindOf(path: string): 'file' | 'folder' | 'nothing' | 'denied' {
  try {
    return fs.statSync(path).isDirectory() ? 'folder' : 'file'
  } catch (error) {
    return errorCode(error) === 'EACCES' ? 'denied' : 'nothing'
  }
}
