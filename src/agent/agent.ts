import type { CountedReads } from '../lib/data/counted-map.js'
import type { AbortSignalLike } from '../lib/async/light-signal.js'
import { waitAtMost } from '../lib/async/wait-at-most.js'
import { MusterError } from '../lib/errors.js'
import type { CheckStatus } from '../model/catalog/health.js'
import type { CheckDefinition, Declared, LoadedFile, Origin, RevisionFile, Settings } from '../config/index.js'
import {
  createAgentComponents,
  type AgentDependencies,
  type AgentComponents,
  maxReloadWaitMs,
} from './agent-components.js'
import type {
  AgentApi,
  AliasFailure,
  DeregisterOptions,
  LocalCheck,
  LocalService,
  Override,
  Readiness,
  ReloadReport,
  ReloadSummary,
  ServiceRegistration,
  StatusChange,
  SyncDenial,
} from './api.js'
import type { ChangedChecks } from './checks/check-changes.js'
import { observeChecks, rerunChecks } from './checks/observed-checks.js'
import { failingAdvisoryChecks, retainedChecks } from './checks/reported-checks.js'
import { readinessIn, type Phase } from './phase.js'
import { assertScriptAllowed } from './sources/api/scripts.js'
import type { ClientWrites } from './sources/files/override-guard.js'
import type { ReloadScope } from './sources/files/reload.js'
import type { SourceStatus } from './sources/source.js'
import { allChecks, isSingleServer } from '../config/index.js'
import { firstSync } from './sync/first-sync.js'
import type { Cause } from '../model/changes.js'
import type { CheckListing } from '../model/observed-check.js'

/** Once a change has waited this long for a server, in ms, writes to the agent respond without waiting. */
const maxSyncWaitMs = 1000

/** How long after its first sync the agent counts as settled even if a tag's check has no result, in ms. */
const maxSettleMs = 30_000

/** The local agent: this node's services and checks, their config files, and their sync to the catalog. */
export class Agent implements AgentApi {
  readonly nodeId: string
  readonly #deps: AgentDependencies
  readonly #components: AgentComponents
  readonly #settingsListeners: ((settings: Settings) => void)[] = []
  readonly #reloadListeners: ((report: ReloadReport, scope: ReloadScope) => void)[] = []
  readonly #overrideListeners: (() => void)[] = []
  readonly #leaveListeners: (() => void)[] = []
  #leaving: Promise<void> | undefined
  #isSettled = false
  #phase: Phase = 'starting'

  /** Nothing runs before {@link start}. */
  constructor(deps: AgentDependencies) {
    this.#deps = deps
    this.nodeId = deps.nodeId
    this.#components = createAgentComponents(deps, {
      onSettings: settings => {
        this.#settingsChanged(settings)
      },
      onReload: (report, scope) => {
        const { sources, reconciler } = this.#components
        // The reloader revalidates the files by itself afterwards.
        if (scope !== 'nothing')
          for (const source of sources) source.reloaded(isRenewed => reconciler.reconcile(isRenewed, 'affected'))
        for (const listener of this.#reloadListeners) listener(report, scope)
      },
      onOverride: () => {
        for (const listener of this.#overrideListeners) listener()
      },
    })
  }

  get settings(): Settings {
    return this.#components.reloader.settings
  }
  get health(): AgentApi['health'] {
    return this.#components.health
  }
  get recovery(): AgentApi['recovery'] {
    return this.#components.recovery
  }
  get declared(): Declared {
    return this.#components.reloader.load.declared
  }
  /** The settings in the files, including those that wait for a restart. */
  get configuredSettings(): Settings | undefined {
    return this.#components.reloader.load.settings
  }
  get files(): readonly LoadedFile[] {
    return this.#components.reloader.load.files
  }
  get revisionFiles(): readonly RevisionFile[] {
    return this.#components.reloader.load.revisionFiles
  }
  get lastReload(): ReloadReport {
    return this.#components.reloader.reports.last
  }
  get reloads(): readonly ReloadSummary[] {
    return this.#components.reloader.reports.recent
  }
  get automaticReloads(): AgentApi['automaticReloads'] {
    return this.#components.reloader.reports.automatic
  }
  get expansion(): AgentApi['expansion'] {
    return this.#components.reloader.load
  }
  get configPaths(): readonly string[] {
    return this.#deps.configPaths
  }

  checkHistory(checkId: string): readonly StatusChange[] {
    return this.#components.history.of(checkId)
  }
  get checkChanges(): AgentComponents['checkChanges'] {
    return this.#components.checkChanges
  }
  /** Undefined while the checks do not run, before the start and after the stop. */
  observeChecks(changes: ChangedChecks = 'all'): CheckListing | undefined {
    if (this.#phase === 'starting' || this.#phase === 'closed') return undefined
    return observeChecks(this.#components, changes, this.settings.dns.onlyPassing)
  }
  rerunChecks(): void {
    rerunChecks(this.#components)
  }
  syncDenials(): readonly SyncDenial[] {
    return this.#components.sync.denials(this.settings.datacenter)
  }
  isDenied({ definition }: LocalService): boolean {
    return this.#components.containers?.deniesService(definition) === true
  }
  failingAdvisoryChecks(): readonly LocalCheck[] {
    return failingAdvisoryChecks(this.#components.local)
  }
  retainedChecks(): readonly LocalCheck[] {
    return retainedChecks(this.#components.local)
  }
  aliasFailures(): readonly AliasFailure[] {
    return this.#components.aliases.failures()
  }
  /** How long the oldest local change has waited for the catalog. */
  get syncLagMs(): number {
    return this.#components.sync.lagMs
  }
  overrides(): readonly Override[] {
    return this.#components.overrides.all
  }
  sources(): readonly SourceStatus[] {
    return this.#components.sources.flatMap(source => source.status() ?? [])
  }
  settingOrigin(key: string): Origin | undefined {
    return this.#components.reloader.load.settingOrigin(key)
  }
  services(): CountedReads<string, LocalService> {
    return this.#components.local.services()
  }
  /** The IDs of the services that a check in a file may refer to without a file that declares them. */
  knownServices(): Iterable<string> {
    return this.#components.reconciler.knownServices()
  }
  checks(): CountedReads<string, LocalCheck> {
    return this.#components.local.checks()
  }
  checksOfService(serviceId: string): readonly LocalCheck[] {
    return this.#components.local.checksOfService(serviceId)
  }
  waitForService(id: string, hash: string, ms: number, signal?: AbortSignalLike): Promise<boolean> {
    return this.#components.local.waitForService(id, hash, ms, signal)
  }

  /**
   * Restores persisted registrations, registers the definitions from config files and starts the checks. Resolves after
   * the first sync, so it stays pending while the catalog is unreachable. Meanwhile the agent watches files and accepts
   * registrations.
   */
  async start(): Promise<void> {
    const { sources, reconciler, reloader, autoReload, tagChecks, restored, states, sync } = this.#components
    const preparing = sources.flatMap(source => source.prepare() ?? [])
    if (preparing.length > 0) await Promise.all(preparing)
    if (this.#phase === 'closed') return
    for (const source of sources)
      source.start(isRenewed => {
        reconciler.reconcile(isRenewed, 'affected')
        reloader.revalidate()
      })
    reloader.start()
    const { clock } = this.#deps
    const tagsKnown = tagChecks.start(restored.statuses, clock.now())
    states.discardPersisted()
    this.#phase = 'syncing'
    const synced = firstSync(sync, this.#deps.isStoreFailing).then(() => {
      if (this.#phase === 'syncing') this.#phase = 'ready'
      void waitAtMost(clock, maxSettleMs, tagsKnown)
        .then(() => sync.pushed())
        .then(() => (this.#isSettled = true))
    })
    await Promise.all([autoReload.start(synced), synced])
  }

  readiness(): Readiness {
    return readinessIn(this.#phase)
  }

  settled(): Readiness {
    const readiness = this.readiness()
    return !readiness.ready || this.#isSettled
      ? readiness
      : { ready: false, reason: 'a check in tags_from_checks has no result yet', restored: true }
  }

  async registerService(registration: ServiceRegistration, cause: Cause = {}): Promise<void> {
    this.#assertRestored()
    for (const check of allChecks(registration.definition)) assertScriptAllowed(check, this.settings)
    await this.#change(cause, writes => writes.registerService(registration))
  }

  async deregisterService(id: string, cause: Cause = {}, options?: DeregisterOptions): Promise<boolean> {
    this.#assertRestored()
    return this.#change(cause, writes => writes.removeService(id, options))
  }

  async registerCheck(definition: CheckDefinition, cause: Cause = {}): Promise<void> {
    this.#assertRestored()
    assertScriptAllowed(definition, this.settings)
    if (definition.serviceId !== '' && !this.#components.local.services().has(definition.serviceId)) {
      throw new MusterError('AGENT_UNKNOWN_SERVICE', `ServiceID "${definition.serviceId}" does not exist`, {
        hint: 'register the service first',
      })
    }
    await this.#change(cause, writes => writes.registerCheck(definition))
  }

  async deregisterCheck(id: string, cause: Cause = {}): Promise<boolean> {
    this.#assertRestored()
    return this.#change(cause, writes => writes.removeCheck(id))
  }

  async reportTtl(checkId: string, status: CheckStatus, output: string, cause: Cause = {}): Promise<void> {
    this.#assertRestored()
    const isChange = this.checks().get(checkId)?.status !== status
    this.#components.local.because(cause, () => {
      this.#components.runner.heartbeat(checkId, status, output)
    })
    this.#components.states.save(checkId)
    // A new status must survive a crash, because the next report may be hours away. A heartbeat waits for no disk.
    const { clock, persistence } = this.#deps
    await Promise.all([
      this.#pushed(),
      isChange ? waitAtMost(clock, maxSyncWaitMs, persistence.flushStatuses()) : Promise.resolve(),
    ])
  }

  async setMaintenance(
    serviceId: string | undefined,
    enable: boolean,
    reason: string,
    cause: Cause = {},
  ): Promise<boolean> {
    this.#assertRestored()
    return this.#change(cause, () => this.#components.registrations.setMaintenance(serviceId, enable, reason))
  }

  async reload(cause: 'signal' | 'api'): Promise<ReloadReport> {
    const report = await this.#components.reloader.reload(cause)
    await waitAtMost(this.#deps.clock, maxReloadWaitMs, this.#components.sync.retryDenied())
    return report
  }

  plan(): ReturnType<AgentApi['plan']> {
    return this.#components.reloader.plan()
  }

  onSettings(listener: (settings: Settings) => void): void {
    this.#settingsListeners.push(listener)
  }

  onReload(listener: (report: ReloadReport, scope: ReloadScope) => void): void {
    this.#reloadListeners.push(listener)
  }

  /** Calls `listener` when an override begins or ends. */
  onOverride(listener: () => void): void {
    this.#overrideListeners.push(listener)
  }

  onLeave(listener: () => void): void {
    this.#leaveListeners.push(listener)
  }

  /** Persists the tags from checks, which the catalog serves during the grace of an announced restart anyway. */
  prepareRestart(): void {
    const { persistence, clock } = this.#deps
    for (const [id, state] of this.#components.tagChecks.passing(clock.now() + this.settings.restartGrace))
      persistence.setStatus(id, state)
  }

  /** Reloads after a change to files that the settings refer to. */
  namedFilesChanged(): void {
    this.#components.reloader.reloadInBackground(new Set())
  }

  /** Schedules a full sync within seconds, since a new server may not know this node. */
  serversChanged(): void {
    this.#components.sync.scheduleFullSync()
  }

  /** Runs a full sync now, since the new token may allow writes that were denied. */
  tokensChanged(): void {
    this.#components.sync.syncFullNow()
  }

  /** Leaves the cluster. If that fails, the agent keeps running and the promise rejects. */
  leave(): Promise<void> {
    return (this.#leaving ??= this.#leave())
  }

  async #leave(): Promise<void> {
    const before = this.#phase
    this.#phase = 'leaving'
    for (const listener of this.#leaveListeners) listener()
    // A later sync would register the node again.
    await this.#components.sync.stop()
    try {
      await this.#deps.membership.leave()
    } catch (error) {
      this.#phase = before
      this.#leaving = undefined
      this.#components.sync.resume()
      throw error
    }
    this.#deps.stop()
  }

  /** Stops the agent and persists its state. The node stays in the catalog. */
  async close(): Promise<void> {
    this.#phase = 'closed'
    const { sources, autoReload, reloader } = this.#components
    await Promise.all([...sources, autoReload, reloader].map(one => one.close()))
    // Close this while the checks still run, since it reads the deadlines of TTL checks.
    this.#components.states.close()
    const synced = this.#components.sync.stop()
    await Promise.all([
      // A request on a dead connection would delay a restart until it times out.
      isSingleServer(this.settings) ? synced : waitAtMost(this.#deps.clock, maxSyncWaitMs, synced),
      this.#components.runner.close(),
      this.#components.tagChecks.close(),
    ])
    this.#components.aliases.close()
    this.#components.containers?.close()
    this.#components.firstFailures.close()
    this.#components.overrides.close()
    await this.#deps.persistence.close()
  }

  /** Changes the registrations, and waits for the write to disk and the sync together. */
  async #change<Result>(cause: Cause, change: (writes: ClientWrites) => Promise<Result>): Promise<Result> {
    const { local, registrations, overrideGuard } = this.#components
    const writes = this.settings.rejectApiOverrides ? overrideGuard : registrations
    const work = local.because(cause, () => change(writes))
    const pushed = this.#pushed()
    const result = await work
    await pushed
    return result
  }

  /** Waits for the sync, so that a client reads its own writes, but not for servers that are slow or down. */
  #pushed(): Promise<void> {
    const { sync } = this.#components
    return isSingleServer(this.settings) ? sync.pushed() : sync.pushedWithin(maxSyncWaitMs)
  }

  /** Rejects writes until persisted registrations are restored, since restoring would overwrite them. */
  #assertRestored(): void {
    if (this.#phase === 'starting')
      throw new MusterError('AGENT_STARTING', 'the agent is starting', {
        status: 503,
        hint: 'try again, or wait with muster ready',
      })
  }

  #settingsChanged(settings: Settings): void {
    this.#components.local.discardOutput(settings.discardCheckOutput)
    // `dns_config.only_passing` decides whether a warning is a failure.
    this.#components.checkChanges.addAll()
    for (const listener of this.#settingsListeners) listener(settings)
    // Runs last, since the agent's tokens may have changed. The sync compares before it writes, so this costs nothing
    // when the node's data is unchanged.
    this.#components.sync.syncFullNow()
  }
}
