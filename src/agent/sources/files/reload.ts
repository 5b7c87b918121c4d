import {
  maskedRestarts,
  type ConfigLoad,
  type ConfigSource,
  type Diagnostic,
  type Origin,
  type Settings,
} from '../../../config/index.js'
import type { Clock } from '../../../lib/async/clock.js'
import { runInSlices } from '../../../lib/async/in-slices.js'
import { errorMessage } from '../../../lib/errors.js'
import type { Logger, Metrics } from '../../../lib/telemetry/index.js'
import type { AgentApi, ReloadReport } from '../../api.js'
import { noDeclarations } from '../../reconcile/declared-index.js'
import type { Reconciler } from '../../reconcile/reconciler.js'
import type { IsRenewed } from '../source.js'
import { ConfigReader } from './config-reader.js'
import { fileKind } from './kind.js'
import { applyLiveSettings, type SettingsUpdate } from './live-settings.js'
import { ReloadQueue, type ReloadRequest } from './reload-queue.js'
import { ReloadReports } from './reload-reports.js'
import { reportedChanges } from './reported-changes.js'

/** The load at startup. `at` is its start time in Unix milliseconds and `took` its duration in milliseconds. */
export interface InitialLoad {
  readonly load: ConfigLoad
  readonly at: number
  readonly took: number
}

/** See {@link ReloaderDependencies.readNamedFiles}. */
export type NamedFiles = (settings: Settings, origin: (key: string) => Origin | undefined) => readonly Diagnostic[]

export interface ReloaderDependencies {
  readonly source: ConfigSource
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
  /** Resolves to true once the changes are in the catalog, and to false if the sync has failed or takes too long. */
  readonly pushed: () => Promise<boolean>
  readonly clock: Clock
  readonly log: Logger
  readonly metrics: Metrics
}

/** Which files a load has examined. After a change of `REVISION`, those are all files, as for a requested reload. */
export type ReloadScope = 'everything' | 'revision' | 'changes' | 'nothing'

/** Why and when a load began, in Unix and in monotonic milliseconds, and which files it read. */
interface Occasion {
  readonly cause: ReloadReport['cause']
  readonly at: number
  readonly started: number
  readonly scope: Exclude<ReloadScope, 'revision'>
}

/** Loads the config files, and gives each result to the reconciler. The reconciler never calls back. */
export class Reloader {
  readonly reports: ReloadReports
  readonly #deps: ReloaderDependencies
  readonly #reader: ConfigReader
  readonly #queue = new ReloadQueue(request => this.#perform(request))
  #load: ConfigLoad
  #settings: Settings

  constructor(deps: ReloaderDependencies) {
    const { source, initial, settings, clock } = deps
    this.#deps = deps
    this.#load = initial.load
    this.#settings = settings
    this.#reader = new ConfigReader({
      source,
      clock,
      autoReloads: () => this.#settings.autoReloadConfig,
      onDue: changed => {
        this.reloadInBackground(changed)
      },
    })
    const update = unchanged(settings)
    this.reports = new ReloadReports({ ...initial, cause: 'start', changes: [], update, otherDiagnostics: [] }, deps)
  }

  get settings(): Settings {
    return this.#settings
  }
  get load(): ConfigLoad {
    return this.#load
  }

  /** Applies the initial load. Reloads wait for this, since the other sources are not known before it. */
  start(): void {
    const { reconciler } = this.#deps
    // A file whose check refers to a container's service must not run its last valid version for a moment.
    reconciler.discoverServices()
    const revalidated = this.#loadIfOutdated()
    const load = revalidated?.load ?? this.#load
    const differences = reconciler.reconcileFiles(load.declared)
    this.reports.logStart(reportedChanges(differences, noDeclarations, load.declared))
    this.#reader.schedule(load)
    this.#queue.start()
    if (revalidated !== undefined) this.#apply(load, revalidated.occasion)
    this.revalidate()
  }

  /**
   * Call it after the API or another source than the files has changed the services. If a check in a file refers to a
   * service that has appeared or disappeared, it validates the files again without reading them. This is synchronous,
   * so a new service is never synced without such a check.
   */
  revalidate(): void {
    const revalidated = this.#queue.isOpen ? this.#loadIfOutdated() : undefined
    if (revalidated !== undefined) this.#apply(revalidated.load, revalidated.occasion)
  }

  /** Reads all files, and ends all delays. Config errors go in the report, so only an internal error rejects. */
  reload(cause: 'signal' | 'api'): Promise<ReloadReport> {
    return this.#queue.add({ cause, changed: new Set() })
  }

  /** Reloads the given paths without waiting; a timer may give none. An internal error is logged. */
  reloadInBackground(changed: ReadonlySet<string>): void {
    this.#queue.add({ cause: 'file', changed }).catch((error: unknown) => {
      this.#deps.log.error('a reload failed', { error: errorMessage(error) })
    })
  }

  /** Returns what a reload would change, without applying it. */
  async plan(): ReturnType<AgentApi['plan']> {
    const { source, reconciler, clock } = this.#deps
    await this.#queue.current
    const load = await runInSlices(source.plan(clock.monotonic()))
    const { live, needsRestart, settings: nextSettings } = this.#settingsUpdate(load)
    const { diagnostics, files, declared } = load
    const changes = reportedChanges(reconciler.plan(declared), this.#load.declared, declared)
    return { changes, settings: live, needsRestart, diagnostics, files, declared, nextSettings }
  }

  /** Stops starting reloads and resolves when the current one has finished. */
  async close(): Promise<void> {
    this.#reader.close()
    this.#queue.close(this.reports.last)
    await this.#queue.current
    this.reports.close()
  }

  #loadIfOutdated(): { readonly load: ConfigLoad; readonly occasion: Occasion } | undefined {
    const { reconciler, clock } = this.#deps
    const isOutdated = [...this.#load.undeclaredServices].some(([id, wasKnown]) => wasKnown !== reconciler.isKnown(id))
    if (!isOutdated) return undefined
    const occasion = { cause: 'file', at: clock.now(), started: clock.monotonic(), scope: 'nothing' } as const
    return { load: this.#reader.loadUnchanged('known-services', occasion.started), occasion }
  }

  async #perform({ cause, changed }: ReloadRequest): Promise<ReloadReport> {
    const { clock, pushed } = this.#deps
    const at = clock.now()
    const started = clock.monotonic()
    const apply = (load: ConfigLoad): ReloadReport => {
      const report = this.#apply(load, { cause, at, started, scope: cause === 'file' ? 'changes' : 'everything' })
      this.revalidate()
      return report
    }
    if (cause === 'file' && changed.size > 0) return this.#reader.loadChanges(changed, apply)
    if (cause === 'file') return apply(this.#reader.loadUnchanged('timer', started))
    const report = await this.#reader.loadAll(started, apply)
    // Only a requested reload waits for the sync. The next file change may arrive before a slow catalog responds.
    return (await pushed()) ? report : { ...report, isUnsynced: true }
  }

  #apply(load: ConfigLoad, { cause, at, started, scope }: Occasion): ReloadReport {
    const { reconciler, clock, onSettings, readNamedFiles, onReload } = this.#deps
    const before = this.#load
    const update = this.#settingsUpdate(load)
    const startsRejecting = update.settings.rejectApiOverrides && !this.#settings.rejectApiOverrides
    this.#load = load
    const isRenewed = renewedBy(load, scope === 'everything' || startsRejecting)
    const differences = reconciler.reconcileFiles(load.declared, isRenewed, scope === 'everything' ? 'all' : 'affected')
    const changes = reportedChanges(differences, before.declared, load.declared)
    if (update.settings !== this.#settings) {
      this.#settings = update.settings
      onSettings(update.settings)
    }
    this.#reader.schedule(load)
    const otherDiagnostics = readNamedFiles?.(update.settings, key => load.settingOrigin(key)) ?? []
    const took = clock.monotonic() - started
    const report = this.reports.add({ cause, at, took, load, changes, update, otherDiagnostics })
    const isNewRevision = scope !== 'everything' && load.revisionFiles !== before.revisionFiles
    onReload?.(report, isNewRevision ? 'revision' : scope)
    return report
  }

  #settingsUpdate(load: ConfigLoad): SettingsUpdate {
    // The initial object means that no file has changed the settings since the start.
    const isInitial = load.settings === this.#deps.initial.load.settings
    if (load.settings === undefined || isInitial) return unchanged(this.#settings)
    const update = applyLiveSettings(this.#settings, load.settings, load.settingOrigin, load.liveSettings)
    return { ...update, needsRestart: maskedRestarts(update.needsRestart, load.secrets) }
  }
}

/** Saving a file ends its overrides. An entry that is about to be removed must not replace a client's registration. */
const renewedBy =
  ({ savedFiles, removedOrigins }: ConfigLoad, renewsAll: boolean): IsRenewed =>
  ({ source, at }) =>
    source === fileKind && (renewsAll || (at !== undefined && savedFiles.has(at.file) && !removedOrigins.has(at)))

const unchanged = (settings: Settings): SettingsUpdate => ({ settings, live: [], needsRestart: [] })
