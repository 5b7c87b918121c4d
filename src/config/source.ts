import fs from 'node:fs'
import { errorCode } from '../lib/errors.js'
import { flagIsSet } from '../lib/process/flags.js'
import { keysIn } from './own-keys.js'
import { SecretValues } from '../lib/text/secret-values.js'
import { aliasCycleWarnings } from './combine/alias-cycles.js'
import type { ClaimKind, CombineRules } from './combine/combine.js'
import type { Expansion } from './read/expand.js'
import type { EntryLimits } from './complete/entries.js'
import { lastGoodEntries, lastGoodIds, type DeclaredIds } from './fallback/last-good-entries.js'
import { encodeRemovals, removalRecordKey, restoreRemovals, restoreUnfinished } from './fallback/removal-record.js'
import { RemovalTracker, type RemovalState } from './fallback/removal-tracker.js'
import { heldRemovalWarnings } from './fallback/removals.js'
import { referenceDiagnostics, serviceOf } from './combine/service-references.js'
import type { Diagnostic } from './types.js'
import { formatOf } from './read/listing.js'
import { FileSet, type ReadFiles, type WatchTargets } from './fallback/file-set.js'
import { flagSettings, type FlagSettings } from './read/flag-settings.js'
import { withoutNamedFiles, type NamingContent } from './named-files.js'
import { configFilesOf } from './private/config-files.js'
import { reportFiles } from './load-report.js'
import type { Merged } from './combine/merge.js'
import type { Combination } from './combine/recombine.js'
import { previousSettingsKey, readPreviousSettings } from './fallback/previous-settings.js'
import { SettingsLoader, type LoadedSettings } from './settings-loader.js'
import { chooseVersion, conflictDiagnostics, resolveConflicts, unresolvedChecks } from './fallback/choose-versions.js'
import { nextChoices, uncached, type VersionChoice } from './fallback/version-choice.js'
import type { LastGoodStore, SourceInput } from './source-input.js'
import { TrackedFile } from './fallback/tracked-file.js'
import type { ConfigLoad } from './config-load.js'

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
  #settings: SettingsLoader
  readonly #flags: FlagSettings
  #files: FileSet
  #removals: RemovalTracker
  readonly #expansion: Expansion | undefined
  #fragments: readonly TrackedFile[]
  #restart: boolean
  #secrets = new SecretValues()
  #loadedSettings: LoadedSettings | undefined
  #state: RemovalState | undefined
  /** What the last load that read the disk has found out about files other than config files. */
  #skipped: readonly Diagnostic[] = []
  #kindOf = kindOf
  /** Settings that are persisted once none of their files may be half written. */
  #pendingRecord: LoadedSettings['record']
  #removalRecord: string | undefined
  #combined: Combination | undefined
  #choices: readonly VersionChoice[] = []
  #limits = anyLimits
  /** The files that may be gone, but whose content is still persisted. */
  readonly #obsolete: Set<string>

  constructor(input: SourceInput) {
    this.#input = input
    const stored = textsOf(input.lastGood)
    this.#restart = stored.size > 0
    this.#obsolete = new Set(stored.keys())
    for (const key of recordKeys) this.#obsolete.delete(key)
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
      paths: input.paths,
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

  /** The newest content of each file, valid or not. */
  get contents(): readonly TrackedFile['newest'][] {
    return this.#files.files.map(({ newest }) => newest)
  }

  get readFiles(): ReadFiles {
    return this.#files
  }

  /**
   * Rereads the changed files, or only those in `changed` (paths as the watcher reports them), validates the whole
   * configuration and returns what should run. Never throws because of file contents.
   *
   * The caller is expected to apply the result: it is persisted as last good and becomes the fallback for files that
   * break later. With `changed` and `now` (monotonic ms), the files may still be changing, so a deleted file and the
   * entries dropped from an HCL file take effect in a later load; see {@link ConfigLoad.waiting}. If `changed` is
   * empty, no file is read, and the contents that were read before are evaluated again.
   */
  load(changed?: ReadonlySet<string>, now?: number): ConfigLoad {
    return this.#load(changed, now ?? 0, changed !== undefined && now !== undefined)
  }

  /** Returns what a requested reload would. It loads a copy of this source, so later loads are not affected. */
  preview(now = 0): ConfigLoad {
    const stored = this.#state === undefined ? this.#input.lastGood.all() : []
    const copy = new ConfigSource({ ...this.#input, lastGood: { all: () => stored, set: () => undefined } })
    copy.#files = this.#files.fork()
    copy.#removals = new RemovalTracker(copy.#files)
    copy.#fragments = this.#fragments.map(file => file.fork())
    copy.#settings = this.#settings.fork(copy.#fragments)
    // The secrets are shared, so that the caller masks those of the previewed files too.
    copy.#secrets = this.#secrets
    copy.#restart = this.#restart
    copy.#loadedSettings = this.#loadedSettings
    copy.#combined = this.#combined
    copy.#state = this.#state
    return copy.load(undefined, now)
  }

  #load(changed: ReadonlySet<string> | undefined, now: number, mayDelay: boolean): ConfigLoad {
    const previousRevisions = this.#files.revisionFiles
    const skipped =
      changed?.size === 0 && this.#state !== undefined ? undefined : this.#files.refresh(changed, mayDelay)
    const files = this.#files.files.concat(this.#fragments)
    const { revisionFiles } = this.#files
    if (changed === undefined || revisionFiles !== previousRevisions) for (const file of files) file.refreshReferences()
    for (const path of this.#files.deleted.keys()) this.#obsolete.add(path)
    const saved = this.#files.drainChanged()
    const hasChanges = this.#removals.start(saved, now, mayDelay)
    const choices = (this.#choices = nextChoices(files, this.#choices))
    const { limits, examined } = this.#chooseVersions()
    for (const settings of [this.#flags.last, ...examined.map(({ file }) => file.newest.settings).filter(Boolean)])
      for (const key of keysIn(settings)) this.#secrets.addKey(key)
    const stored = this.#state === undefined ? textsOf(this.#input.lastGood) : new Map<string, string>()
    const loadedSettings = (this.#loadedSettings = this.#loadSettings(examined, limits, stored))
    const { settings, liveSettings, merged, access = new Map<string, never>() } = loadedSettings.running ?? {}
    const { state, conflicts, waiting, undeclaredServices } = this.#loadEntries(files, limits, loadedSettings, stored)
    if (skipped !== undefined) {
      this.#skipped = withoutNamedFiles(skipped, () => allContents(this.#flags, choices))
      this.#kindOf = memoize(kindOf)
    }
    const { pathErrors, pathWarnings } = this.#files
    const unsettled = new Set([...waiting.keys()].filter(path => this.#removals.isSettling(path)))
    this.#persist(state, loadedSettings, unsettled)
    const { reports, diagnostics } = reportFiles(
      choices,
      limits,
      [this.#flags.diagnostics, pathErrors, pathWarnings, this.#skipped, loadedSettings.diagnostics, conflicts].flat(),
      { kindOf: this.#kindOf, secrets: this.#secrets, unsettled },
    )
    return {
      settings,
      liveSettings,
      declared: { ...state.declared, access, configFiles: configFilesOf(this.#input, examined) },
      files: reports,
      revisionFiles,
      diagnostics,
      expandsEnv: this.#input.expandFrom !== undefined,
      secrets: this.#secrets,
      settingsRejected: loadedSettings.isRejected,
      mayStart:
        settings !== undefined
        && pathErrors.length === 0
        && !conflicts.some(conflict => conflict.code === 'scripts-disabled')
        && (this.#restart || reports.every(report => report.state !== 'refused')),
      isDelayed: mayDelay && !hasChanges,
      savedFiles: new Set(saved.flatMap(({ path, hash }) => (hash === '' ? [] : path))),
      removedOrigins: new Set(state.removals.map(({ declared }) => declared.origin)),
      undeclaredServices,
      waiting: [...waiting].map(([path, at]) => ({ path, at })),
      settingOrigin: originsOf(merged),
    }
  }

  /** Makes a first choice for each file without cached results, and returns those choices. */
  #chooseVersions(): { readonly limits: EntryLimits; readonly examined: readonly VersionChoice[] } {
    let examined = uncached(this.#choices)
    const checkOutputMaxSize = this.#outputLimit(examined)
    if (checkOutputMaxSize !== this.#limits.checkOutputMaxSize) {
      this.#limits = { checkOutputMaxSize }
      examined = this.#choices
    }
    for (const choice of examined) chooseVersion(choice, this.#limits)
    return { limits: this.#limits, examined }
  }

  /** Chooses the version of each file that runs, and adds the entries whose removal is delayed or held. */
  #loadEntries(
    files: readonly TrackedFile[],
    limits: EntryLimits,
    loadedSettings: LoadedSettings,
    stored: ReadonlyMap<string, string>,
  ) {
    const choices = this.#choices
    const rules = this.#rules(loadedSettings, files)
    const before =
      this.#state
      ?? restoreRemovals(stored, this.#files, (path, text) => {
        const file = new TrackedFile(path, formatOf(path, this.#input.format) ?? 'json', text, this.#expansion)
        return recordKeys.includes(path) ? [] : lastGoodEntries(file, limits, rules)
      })
    let known: ReadonlySet<string> | undefined
    const registered = (): ReadonlySet<string> => (known ??= new Set(this.#input.knownServices?.()))
    const mayReferTo = (id: string, file: string): boolean =>
      registered().has(id) || this.#removals.wasJustDeclared(before, id, file)
    const resolution = resolveConflicts(choices, limits, { ...rules, mayReferTo }, this.#combined)
    const { combined } = resolution
    const examined = uncached(choices)
    const { waiting, ...removals } = this.#removals.finish(before, combined, examined, stored)
    const { services } = removals.declared
    const isFirstStart = this.#state === undefined && !this.#restart
    const { unresolved, reported } = unresolvedChecks(examined, limits, resolution, services, isFirstStart)
    this.#combined = combined
    this.#state = { ...removals, settingsHeldBy: loadedSettings.heldBy }
    const conflicts = [
      ...conflictDiagnostics(choices, resolution, limits, rules),
      ...(reported.length === 0 ? [] : referenceDiagnostics(reported, services, registered(), rules.partial === true)),
      ...heldRemovalWarnings(removals.removals, removals.unfinished),
      ...(combined.mayHaveAliases ? aliasCycleWarnings(combined.declared) : []),
    ]
    return { state: this.#state, conflicts, waiting, undeclaredServices: new Set(unresolved.map(serviceOf)) }
  }

  /** Returns `check_output_max_size`, which is needed to complete checks before the settings are resolved. */
  #outputLimit(choices: readonly VersionChoice[]): number {
    let limit: unknown = defaultOutputSize
    for (const { file } of choices) limit = file.candidate.settings?.check_output_max_size ?? limit
    const effective = this.#flags.last.check_output_max_size ?? limit
    return typeof effective === 'number' && Number.isInteger(effective) && effective > 0 ? effective : defaultOutputSize
  }

  #loadSettings(
    choices: readonly VersionChoice[],
    limits: EntryLimits,
    stored: ReadonlyMap<string, string>,
  ): LoadedSettings {
    const before = this.#loadedSettings
    const holder = this.#removals.settingsHolder(this.#state ?? restoreUnfinished(stored), choices)
    const deleted = this.#removals.deleted.flatMap(({ running }) => (running?.settings === undefined ? [] : running))
    return before !== undefined && deleted.length > 0
      ? { ...this.#settings.postpone(choices, deleted, before), heldBy: holder }
      : this.#settings.load(choices, limits, before?.running, holder)
  }

  #rules({ running, scriptsEnabled }: LoadedSettings, files: readonly TrackedFile[]): CombineRules {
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
    return {
      settings: running?.liveSettings,
      scriptsAllowed: running?.settings.enableLocalScriptChecks ?? scriptsEnabled,
      partial: this.#input.partial === true,
      owner: (kind, id, candidates) => {
        if (before !== undefined)
          return kind === 'check' ? before.checkFiles.get(id) : before.declared[`${kind}s`].get(id)?.origin.file
        const owners = candidates.filter(path => wasDeclaredIn(path, kind, id))
        // The persisted content of a file that was just deleted or edited may have an ID that has since moved.
        const isUnchanged = (path: string): boolean => this.#files.get(path)?.stored === this.#files.get(path)?.newest
        const current = owners.length === 1 ? owners : owners.filter(isUnchanged)
        return current.length === 1 ? current[0] : undefined
      },
    }
  }

  /** Records the running contents and the fallbacks. */
  #persist(
    state: RemovalState,
    { record = this.#pendingRecord }: LoadedSettings,
    unsettled: ReadonlySet<string>,
  ): void {
    this.#pendingRecord = record?.files.some(({ path }) => unsettled.has(path)) === true ? record : undefined
    if (record !== this.#pendingRecord) this.#input.lastGood.set(previousSettingsKey, JSON.stringify(record))
    const removalRecord = encodeRemovals(state)
    if (removalRecord !== this.#removalRecord) this.#input.lastGood.set(removalRecordKey, removalRecord)
    this.#removalRecord = removalRecord
    for (const { file, content } of uncached(this.#choices)) {
      file.running = content
      if (content === undefined || this.#fragments.includes(file) || file.isStored(content.text)) continue
      if (unsettled.has(file.path)) continue
      file.setStored(content.text)
      this.#input.lastGood.set(file.path, content.text)
    }
    for (const path of this.#files.pathErrors.length > 0 ? [] : this.#obsolete) {
      if (this.#files.get(path) === undefined) this.#input.lastGood.set(path, undefined)
      this.#obsolete.delete(path)
    }
  }
}

/** The flags, and the newest and the running content of each file. */
const allContents = ({ first, last }: FlagSettings, choices: readonly VersionChoice[]): readonly NamingContent[] => [
  { file: '', written: first },
  { file: '', written: last },
  ...choices.map(({ file }) => file.newest),
  ...choices.filter(({ file, content }) => content !== file.newest).flatMap(({ content }) => content ?? []),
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
