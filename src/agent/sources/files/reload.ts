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
import { applyLiveSettings, type SettingsUpdate } from './live-settings.js'
import { noDeclarations } from '../../reconcile/declared-index.js'
import type { Reconciler } from '../../reconcile/reconciler.js'
import { ReloadLog, type LoadTotals } from './reload-log.js'
import { ConfigReader, type ReloadSource } from './config-reader.js'
import { FileLog } from './file-log.js'
import { RecentReloads } from './recent-reloads.js'
import { fileKind } from './kind.js'
import { reportedChanges } from './reported-changes.js'
import type { IsRenewed } from '../source.js'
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
  readonly reconciler: Reconciler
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
  readonly onReload?: (report: ReloadReport, scope: ReloadScope) => void
  /** Resolves when the changes have been synced to the catalog, or the servers have taken too long. */
  readonly pushed: () => Promise<void>
  readonly clock: Clock
  readonly log: Logger
  readonly metrics: Metrics
}

/** Which files a load has examined. After a change of `REVISION`, those are all files, as for a requested reload. */
export type ReloadScope = 'everything' | 'revision' | 'changes' | 'nothing'

type Cause = ReloadReport['cause']

interface ReloadRequest {
  cause: Cause
  changed: Set<string> | 'everything'
  readonly done: Deferred<ReloadReport>
}

/** Why and when a load began, in Unix and in monotonic milliseconds, and which files it read. */
interface Occasion {
  readonly cause: Cause
  readonly at: number
  readonly started: number
  readonly scope: Exclude<ReloadScope, 'revision'>
}

/**
 * Reloads the configuration: reads the changed files and runs the reconciler. An invalid file never removes
 * anything, since the source falls back to its last valid content.
 */
export class Reloader {
  readonly #deps: ReloaderDependencies
  readonly #reader: ConfigReader
  readonly #log: ReloadLog
  readonly #fileLog: FileLog
  /** Which of the load's `undeclaredServices` existed when it was validated. Undefined while a load is applied. */
  #known: ReadonlySet<string> | undefined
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
  /** Reloads wait for {@link start}, since the other sources are not known before it. */
  #busy = true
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

  /** Applies the initial load. */
  start(): void {
    const load = this.#load
    const known = this.#knownTo(load)
    const changes = reportedChanges(this.#deps.reconciler.reconcile(), noDeclarations, load.declared)
    this.#fileLog.record({ ...this.#last, changes })
    this.#log.record(this.#last, totalsOf(load))
    this.#reader.schedule(load)
    this.#known = known
    this.revalidate()
    this.#busy = false
    this.#next()
  }

  /**
   * Validates the files again, without reading them, if a service that one of their checks refers to has appeared or
   * disappeared. This is synchronous, so a new service is never synced without such a check.
   * @param serviceIds the services that may have changed; all by default
   */
  revalidate(serviceIds?: Iterable<string>): void {
    const { source, reconciler, clock } = this.#deps
    const [known, { undeclaredServices }] = [this.#known, this.#load]
    if (known === undefined || this.#closed || undeclaredServices.size === 0) return
    const hasChanged = (id: string): boolean => undeclaredServices.has(id) && known.has(id) !== reconciler.isKnown(id)
    if (![...(serviceIds ?? undeclaredServices)].some(hasChanged)) return
    const started = clock.monotonic()
    this.#apply(source.load(new Set(), started), { cause: 'file', at: clock.now(), started, scope: 'nothing' })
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
    const { diagnostics, files } = load
    return {
      changes: reportedChanges(this.#deps.reconciler.plan(load.declared), this.#load.declared, load.declared),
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
    const before = this.#load
    let load = await this.#reader.read(changed === 'everything' ? undefined : changed)
    // A revalidation in the meantime may be newer.
    if (this.#load !== before)
      load = { ...this.#deps.source.load(new Set(), clock.monotonic()), savedFiles: load.savedFiles }
    const report = this.#apply(load, { cause, at, started, scope: changed === 'everything' ? changed : 'changes' })
    this.revalidate()
    // Only an explicit reload waits for the sync. The next file change may arrive before a slow catalog responds.
    if (cause !== 'file') await pushed()
    return report
  }

  #apply(load: ConfigLoad, { cause, at, started, scope }: Occasion): ReloadReport {
    const { reconciler, clock } = this.#deps
    const update = this.#settingsUpdate(load)
    const startsRejecting = update.settings.rejectApiOverrides && !this.#settings.rejectApiOverrides
    const [before, known] = [this.#load, this.#knownTo(load)]
    this.#load = load
    this.#known = undefined
    const isRenewed = renewedBy(load, scope === 'everything' || startsRejecting)
    const differences = reconciler.reconcile(isRenewed, scope === 'everything' ? 'all' : 'affected')
    const changes = reportedChanges(differences, before.declared, load.declared)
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
    const isNewRevision = scope !== 'everything' && load.revisionFiles !== before.revisionFiles
    this.#deps.onReload?.(report, isNewRevision ? 'revision' : scope)
    this.#known = known
    return report
  }

  #knownTo({ undeclaredServices }: ConfigLoad): ReadonlySet<string> {
    return new Set([...undeclaredServices].filter(id => this.#deps.reconciler.isKnown(id)))
  }

  #settingsUpdate(load: ConfigLoad): SettingsUpdate {
    if (load.settings === undefined || load.settings === this.#initialSettings) return unchanged(this.#settings)
    const update = applyLiveSettings(this.#settings, load.settings, load.settingOrigin, load.liveSettings)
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

/** Saving a file ends its overrides. An entry that is about to be removed must not replace a client's registration. */
const renewedBy =
  ({ savedFiles, removedOrigins }: ConfigLoad, renewsAll: boolean): IsRenewed =>
  ({ source, at }) =>
    source === fileKind && (renewsAll || (at !== undefined && savedFiles.has(at.file) && !removedOrigins.has(at)))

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
