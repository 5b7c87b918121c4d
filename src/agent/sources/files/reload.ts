import type { Clock } from '../../../lib/async/clock.js'
import { deferred, type Deferred } from '../../../lib/async/deferred.js'
import { errorMessage } from '../../../lib/errors.js'
import {
  maskedRestarts,
  maskExpanded,
  type ConfigLoad,
  type DeclaredChange,
  type Diagnostic,
  type LoadedFile,
  type Origin,
  type Settings,
} from '../../../config/index.js'
import type { Logger, Metrics } from '../../../lib/telemetry/index.js'
import type { AgentApi, AutomaticReload, ReloadReport, ReloadSummary } from '../../api.js'
import { compareDeclared } from '../compare-declared.js'
import { applyLiveSettings, type SettingsUpdate } from './live-settings.js'
import type { LocalState } from '../../local-state.js'
import { ReloadLog, type LoadTotals } from './reload-log.js'
import { ConfigReader, type ReloadSource } from './config-reader.js'
import { FileLog } from './file-log.js'
import { RecentReloads } from './recent-reloads.js'
import { fileKind } from './kind.js'
import type { ApplyDeclarations } from '../source.js'
import { diagnosticIdentity, FirstSeenTracker, pendingRestartIdentity } from './first-seen.js'

export type { ReloadSource }

/** The load at startup. `at` is its start time in Unix milliseconds and `took` its duration in milliseconds. */
export interface InitialLoad {
  readonly load: ConfigLoad
  readonly at: number
  readonly took: number
}

/** See {@link ReloaderDependencies.readNamedFiles}. */
export type NamedFiles = (settings: Settings, origin: (key: string) => Origin | undefined) => readonly Diagnostic[]

export interface ReloaderDependencies {
  readonly source: ReloadSource
  readonly initial: InitialLoad
  readonly local: LocalState
  /** The initial settings. The daemon may have filled in values, such as ports that the OS assigned. */
  readonly settings: Settings
  /** Called when new settings take effect. */
  readonly onSettings: (settings: Settings) => void
  /**
   * Rereads the files that settings refer to, such as certificates, and returns their diagnostics. Called on every
   * reload. `origin` returns the position that sets a key.
   */
  readonly readNamedFiles?: NamedFiles | undefined
  /** Called with the report of each reload, before its promise resolves. */
  readonly onReload?: (report: ReloadReport) => void
  /** Resolves when the changes have been synced to the catalog, or the servers have taken too long. */
  readonly pushed: () => Promise<void>
  readonly clock: Clock
  readonly log: Logger
  readonly metrics: Metrics
}

type Cause = ReloadReport['cause']

interface ReloadRequest {
  cause: Cause
  changed: Set<string> | 'everything'
  readonly done: Deferred<ReloadReport>
}

/**
 * Reloads the configuration: reads the changed files and applies only the difference. An invalid file never removes
 * anything, since the source falls back to its last valid content.
 */
export class Reloader {
  readonly #deps: ReloaderDependencies
  readonly #reader: ConfigReader
  readonly #log: ReloadLog
  readonly #fileLog: FileLog
  #update: ApplyDeclarations = () => []
  #load: ConfigLoad
  #settings: Settings
  /** The initially loaded settings. Getting the same object again means that no file changed them. */
  #initialSettings: Settings | undefined
  #last: ReloadReport
  readonly #recent: RecentReloads
  readonly #diagnostics = new FirstSeenTracker(diagnosticIdentity)
  readonly #restarts = new FirstSeenTracker(pendingRestartIdentity)
  #waiting: ReloadRequest | undefined
  #working: Promise<unknown> = Promise.resolve()
  #busy = false
  #closed = false

  constructor(deps: ReloaderDependencies) {
    this.#deps = deps
    this.#reader = new ConfigReader({
      source: deps.source,
      clock: deps.clock,
      autoReloads: () => this.#settings.autoReloadConfig,
      onDue: changed => {
        this.reloadInBackground(changed)
      },
    })
    this.#log = new ReloadLog(deps.log, deps.metrics, deps.clock)
    this.#fileLog = new FileLog(deps.log, deps.clock)
    this.#recent = new RecentReloads(deps.clock)
    this.#load = deps.initial.load
    this.#settings = deps.settings
    this.#initialSettings = deps.initial.load.settings
    this.#last = this.#report(1, 'start', deps.initial.at, deps.initial.took, this.#load, [], unchanged(this.#settings))
    this.#recent.add(this.#last)
    measureBrokenFiles(deps.metrics, deps.clock, () => this.#last)
  }

  get settings(): Settings {
    return this.#settings
  }
  get load(): ConfigLoad {
    return this.#load
  }
  get files(): readonly LoadedFile[] {
    return this.#load.files
  }
  get last(): ReloadReport {
    return this.#last
  }
  /** Recent reloads, newest first. */
  get recent(): readonly ReloadSummary[] {
    return this.#recent.summaries
  }
  get automatic(): readonly AutomaticReload[] {
    return this.#recent.automatic
  }

  /** Declares the current entries through `update`, and those of every later reload. */
  start(update: ApplyDeclarations): void {
    this.#update = update
    this.#fileLog.record({ ...this.#last, changes: update(this.#load.declared) })
    this.#log.record(this.#last, totalsOf(this.#load))
    this.#reader.schedule(this.#load)
  }

  /**
   * Reloads after any reload in progress. Queued requests share one reload and its report. `changed` limits the reload
   * to those files. Config errors go in the report; the promise rejects only on internal errors.
   */
  reload(cause: Exclude<Cause, 'start'>, changed?: ReadonlySet<string>): Promise<ReloadReport> {
    this.#waiting ??= request(cause)
    const waiting = this.#waiting
    if (waiting.cause === 'file') waiting.cause = cause
    if (changed === undefined) waiting.changed = 'everything'
    else if (waiting.changed !== 'everything') for (const path of changed) waiting.changed.add(path)
    if (!this.#busy) this.#next()
    return waiting.done.promise
  }

  /** Reloads the given files without waiting. An internal error is logged. */
  reloadInBackground(changed: ReadonlySet<string>): void {
    this.reload('file', changed).catch((error: unknown) => {
      this.#deps.log.error('a reload failed', { error: errorMessage(error) })
    })
  }

  /** Returns what a reload would change, without applying it. */
  async plan(): ReturnType<AgentApi['plan']> {
    await this.#working
    const load = this.#deps.source.preview(this.#deps.clock.monotonic())
    const { live, needsRestart, settings: nextSettings } = this.#settingsUpdate(load)
    const { changes, missing } = compareDeclared(
      fileKind,
      this.#load.declared,
      load.declared,
      this.#deps.local,
      () => true,
    )
    const { diagnostics, files } = load
    return {
      changes: [...changes, ...missing],
      settings: live,
      needsRestart,
      diagnostics,
      files,
      declared: load.declared,
      nextSettings,
    }
  }

  /** Stops starting reloads and resolves when the current one has finished. */
  async close(): Promise<void> {
    this.#closed = true
    this.#reader.close()
    this.#waiting?.done.resolve(Promise.resolve(this.#last))
    this.#waiting = undefined
    await this.#working
    this.#fileLog.close()
    this.#log.close()
  }

  #next(): void {
    const next = this.#waiting
    this.#waiting = undefined
    if (next === undefined || this.#closed) return
    this.#busy = true
    const work = this.#perform(next)
    next.done.resolve(work)
    this.#working = work
      .catch(() => undefined)
      .then(() => {
        this.#busy = false
        this.#next()
      })
  }

  async #perform({ cause, changed }: ReloadRequest): Promise<ReloadReport> {
    const { clock, pushed } = this.#deps
    const at = clock.now()
    const started = clock.monotonic()
    const paths = changed === 'everything' ? undefined : changed
    const load = await this.#reader.read(paths)
    const update = this.#settingsUpdate(load)
    const restoresAll =
      paths === undefined || (update.settings.rejectApiOverrides && !this.#settings.rejectApiOverrides)
    // The entries of a deleted file remain for a few seconds. They must not replace what a client has registered.
    const waiting = new Set(load.waiting.map(({ path }) => path))
    // An edit can make another file valid, as when a service moves and is declared twice for a moment.
    const [invalidBefore, invalid] = [invalidPaths(this.#load), invalidPaths(load)]
    const isRead = (file: string): boolean =>
      paths?.has(file) === true || (invalidBefore.has(file) && !invalid.has(file))
    const changes = this.#update(load.declared, file => restoresAll || (isRead(file) && !waiting.has(file)))
    this.#load = load
    if (update.settings !== this.#settings) {
      this.#settings = update.settings
      this.#deps.onSettings(update.settings)
    }
    this.#reader.schedule(load)
    const extraDiagnostics = this.#deps.readNamedFiles?.(update.settings, key => load.settingOrigin(key)) ?? []
    const took = clock.monotonic() - started
    const report = this.#report(this.#last.number + 1, cause, at, took, load, changes, update, extraDiagnostics)
    this.#last = report
    this.#recent.add(report)
    this.#fileLog.record(report)
    this.#log.record(report, totalsOf(load))
    this.#deps.onReload?.(report)
    // Only an explicit reload waits for the sync. The next file change may arrive before a slow catalog responds.
    if (cause !== 'file') await pushed()
    return report
  }

  #settingsUpdate(load: ConfigLoad): SettingsUpdate {
    if (load.settings === undefined || load.settings === this.#initialSettings) return unchanged(this.#settings)
    const update = applyLiveSettings(this.#settings, load.settings, key => load.settingOrigin(key))
    return { ...update, needsRestart: maskedRestarts(update.needsRestart, load.secrets) }
  }

  #report(
    number: number,
    cause: Cause,
    at: number,
    took: number,
    load: ConfigLoad,
    changes: readonly DeclaredChange[],
    update: SettingsUpdate,
    extraDiagnostics: readonly Diagnostic[] = [],
  ): ReloadReport {
    const diagnostics = [...load.diagnostics, ...maskExpanded(extraDiagnostics, load.secrets)]
    const failed = diagnostics.some(({ severity }) => severity === 'error')
    return {
      number,
      cause,
      at,
      took,
      outcome: load.settingsRejected ? 'refused' : failed ? 'partly' : 'applied',
      changes,
      settings: update.live,
      needsRestart: this.#restarts.track(update.needsRestart, at),
      diagnostics: this.#diagnostics.track(diagnostics, at),
      files: load.files,
      removalsWait: load.waiting.map(({ path }) => path),
      isDelayed: load.isDelayed,
    }
  }
}

const invalidPaths = ({ diagnostics }: Pick<ConfigLoad, 'diagnostics'>): ReadonlySet<string> =>
  new Set(diagnostics.flatMap(({ severity, at }) => (severity === 'error' && at !== undefined ? at.file : [])))

const totalsOf = ({ files }: ConfigLoad): LoadTotals => ({
  files,
  services: files.reduce((sum, { services }) => sum + services, 0),
  checks: files.reduce((sum, { checks }) => sum + checks, 0),
})

const unchanged = (settings: Settings): SettingsUpdate => ({ settings, live: [], needsRestart: [] })

const request = (cause: Cause): ReloadRequest => ({ cause, changed: new Set(), done: deferred() })

/** Registers gauges for the number of config files with errors and the age of the oldest error. */
function measureBrokenFiles(metrics: Metrics, clock: Clock, last: () => ReloadReport): void {
  const errors = () => last().diagnostics.filter(({ severity }) => severity === 'error')
  metrics.gauge('reload.broken_files', 'Configuration files that contain an error', () => invalidPaths(last()).size)
  metrics.gauge('reload.oldest_error_seconds', 'Age of the oldest unresolved configuration error', () => {
    const now = clock.now()
    return Math.max(0, ...errors().map(({ since }) => (now - (since ?? now)) / 1000))
  })
}
