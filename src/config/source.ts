import fs from 'node:fs'
import { flagIsSet, type ParsedFlags } from '../lib/process/flags.js'
import { SecretValues } from '../lib/text/secret-values.js'
import { aliasCycleWarnings } from './combine/alias-cycles.js'
import type { ClaimKind, Rules } from './combine/combine.js'
import type { Variables } from './read/expand.js'
import type { EntryLimits } from './complete/entries.js'
import { FileSet, type WatchTargets } from './fallback/file-set.js'
import { flagSettings, type FlagSettings } from './read/flag-settings.js'
import { reportFiles, type LoadedFile } from './load-report.js'
import type { Merged } from './combine/merge.js'
import type { Combination } from './combine/recombine.js'
import type { InterfaceAddress } from './resolve/interface-address.js'
import type { AgentHistory } from './resolve/mode.js'
import type { Settings } from './settings.js'
import { previousSettingsKey, readPreviousSettings } from './fallback/previous-settings.js'
import { SettingsLoader, type LoadedSettings, type RunningSettings } from './settings-loader.js'
import { conflictsBetween, firstChoices, settle, type Choice } from './fallback/settle.js'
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
  readonly expandFrom?: Variables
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
  readonly settingsRefused: boolean
  /**
   * Whether an agent may start: the settings are complete, every path exists, no file has a disallowed script check,
   * and no file is rejected. Rejected files are tolerated on a restart (when last good contents exist), so that what
   * ran before runs again.
   */
  readonly mayStart: boolean
}

interface Evaluation {
  readonly load: ConfigLoad
  readonly choices: readonly Choice[]
  readonly combined: Combination
  readonly settled: LoadedSettings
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
  readonly #choices: Choice[] = []
  #paths = new Set<string>()
  /** The file list that {@link #paths} was built from. */
  #remembered: readonly TrackedFile[] | undefined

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
    const { load, choices, combined, settled } = this.#evaluate(changed, now ?? 'at once')
    this.#running = settled.running
    if (settled.record !== undefined) this.#input.lastGood.set(previousSettingsKey, JSON.stringify(settled.record))
    this.#combined = combined
    this.#remember(choices)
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
    for (const file of files) file.decide(timing, anyLimits)
    const limits = { checkOutputMaxSize: this.#outputLimit(files) }
    const choices = firstChoices(files, limits, this.#choices)
    const settled = this.#settings.load(choices, limits, this.#running)
    const { settings, merged } = settled.running ?? {}
    const rules = this.#rules(settings?.enableLocalScriptChecks ?? settled.scriptsWritten, files)
    const combined = settle(choices, limits, rules, this.#combined)
    const clean =
      !combined.demoted
      && combined.faults.length === 0
      && choices.every(({ file, content }) => content === file.candidate)
    const faults = clean
      ? []
      : [...combined.faults, ...conflictsBetween(files, limits, rules)].map(fault => fault.diagnostic)
    const pathErrors = this.#files.pathErrors
    const { reports, diagnostics } = reportFiles(
      choices,
      limits,
      [
        ...this.#flags.diagnostics,
        ...pathErrors,
        ...this.#files.pathWarnings,
        ...skipped,
        ...settled.diagnostics,
        ...faults,
        ...aliasCycleWarnings(combined.declared),
      ],
      { kindOf, secrets: this.#secrets },
    )
    const mayStart =
      settings !== undefined
      && pathErrors.length === 0
      && !faults.some(fault => fault.code === 'scripts-disabled')
      && (this.#restart || reports.every(report => report.state !== 'refused'))
    return {
      choices,
      combined,
      settled,
      load: {
        settings,
        declared: { ...combined.declared, access: settled.running?.access ?? new Map() },
        files: reports,
        diagnostics,
        expandsEnv: this.#input.expandFrom !== undefined,
        secrets: this.#secrets,
        settingsRefused: settled.refused,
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
    const wanted = this.#flags.last.check_output_max_size ?? limit
    return typeof wanted === 'number' && Number.isInteger(wanted) && wanted > 0 ? wanted : defaultOutputSize
  }

  #rules(scriptsAllowed: boolean, files: readonly TrackedFile[]): Rules {
    const before = this.#combined
    const remembered = new Map<string, RememberedIds>()
    const remembers = (path: string, kind: ClaimKind, id: string): boolean => {
      const ids = remembered.get(path) ?? rememberedIds(files.find(file => file.path === path))
      remembered.set(path, ids)
      return ids[kind].has(id)
    }
    let known: ReadonlySet<string> | undefined
    return {
      scriptsAllowed,
      partial: this.#input.partial === true,
      known: () => (known ??= new Set(this.#input.knownServices?.() ?? [])),
      owner: (kind, id, candidates) => {
        if (before !== undefined)
          return kind === 'check' ? before.checkFile(id) : before.declared[`${kind}s`].get(id)?.origin.file
        const having = candidates.filter(path => remembers(path, kind, id))
        return having.length === 1 ? having[0] : undefined
      },
    }
  }

  /** Records the running contents and the fallbacks. */
  #remember(choices: readonly Choice[]): void {
    for (const { file, content } of choices) {
      file.running = content
      if (content === undefined || this.#fragments.includes(file) || file.remembers(content.text)) continue
      file.remember(content.text)
      this.#input.lastGood.set(file.path, content.text)
    }
    const keepOthers = this.#files.pathErrors.length > 0
    // Nothing to do if the file list is unchanged since the last load.
    if (this.#remembered === this.#files.files) return
    this.#remembered = keepOthers ? undefined : this.#files.files
    const paths = new Set(choices.map(({ file }) => file.path))
    if (!keepOthers) for (const path of this.#paths) if (!paths.has(path)) this.#input.lastGood.set(path, undefined)
    this.#paths = keepOthers ? new Set([...this.#paths, ...paths]) : paths
  }
}

const textsOf = (store: LastGoodStore): ReadonlyMap<string, string> =>
  new Map(store.all().map(({ path, text }) => [path, text]))

type RememberedIds = Readonly<Record<ClaimKind, ReadonlySet<string>>>

const noIds: RememberedIds = { service: new Set(), check: new Set(), template: new Set() }

/** Returns the IDs in a file's last valid content. */
function rememberedIds(file: TrackedFile | undefined): RememberedIds {
  const fallback = file?.fallback
  if (file === undefined || fallback?.ok !== true) return noIds
  const { services, checks, templates } = file.contribution(fallback, anyLimits)
  return {
    service: new Set(services.map(({ claim }) => claim.id)),
    template: new Set(templates.map(({ claim }) => claim.id)),
    check: new Set([
      ...checks.map(({ claim }) => claim.id),
      ...services.flatMap(service => service.checks.map(({ id }) => id)),
    ]),
  }
}

function memoize<Answer>(ask: (about: string) => Answer): (about: string) => Answer {
  const answers = new Map<string, Answer>()
  return about => {
    const known = answers.get(about)
    if (known !== undefined) return known
    const response = ask(about)
    answers.set(about, response)
    return response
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
