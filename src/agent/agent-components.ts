import type { SyncTarget } from '../catalog/index.js'
import type { CheckReports, RunnerDependencies, CheckRunner } from '../checks/index.js'
import { consulService, datacenterSize, type Membership } from '../cluster/index.js'
import type { Clock } from '../lib/async/clock.js'
import { isSingleServer, servedNodeAddress, type ConfigSource, type Settings } from '../config/index.js'
import type { Logger, Metrics } from '../lib/telemetry/index.js'
import { AgentAliasSource } from './checks/alias-source.js'
import type { WatchNode } from './checks/watch-node.js'
import type { ReloadReport } from './api.js'
import { nodeData } from './sync/catalog-data.js'
import { CheckChanges } from './checks/check-changes.js'
import { CheckHistory } from './checks/check-history.js'
import { CheckStates } from './checks/check-states.js'
import { Recovery } from './checks/recovery.js'
import { EntryTokens, type AgentEntryTokens } from './sync/entry-tokens.js'
import { HealthState } from './health-state.js'
import { LocalState } from './local-state.js'
import type { Persistence, Restored } from './persistence/persistence.js'
import { Registrations } from './registrations.js'
import { Reloader, type ReloadScope, type InitialLoad, type NamedFiles } from './sources/files/reload.js'
import { Reconciler } from './reconcile/reconciler.js'
import { restoreRecords } from './reconcile/record-store.js'
import { DockerSource } from './sources/docker/source.js'
import { ContainerPermissions, type AgentAcl } from './sources/docker/permissions.js'
import type { DockerEngine } from './sources/docker/engine.js'
import type { watchDirectory } from './sources/files/directory-watch.js'
import { OverrideGuard } from './sources/files/override-guard.js'
import { Overrides } from './sources/files/overrides.js'
import { AutoReload } from './sources/files/auto-reload.js'
import type { ServiceSource } from './sources/source.js'
import { FirstFailureLog, logStatusChanges } from './checks/status-log.js'
import { Sync } from './sync/sync.js'
import { TagChecks, type CreateRunner } from './checks/tag-checks.js'

export interface AgentDependencies {
  readonly settings: Settings
  readonly nodeId: string
  /** The configuration that `settings` came from. */
  readonly initial: InitialLoad
  readonly source: ConfigSource
  /** Config files and directories from the command line. */
  readonly configPaths: readonly string[]
  /** Treat every file in a directory as configuration, regardless of its name (`-config-format`). */
  readonly readsAnyName: boolean
  /** For alias checks that target other nodes. */
  readonly watchNode: WatchNode
  /** Undefined if ACLs are disabled. */
  readonly acl?: AgentAcl | undefined
  /** Where the local state is synced to: `catalogTarget(catalog)` on a server. */
  readonly target: SyncTarget
  /** Set on a single server. Resolves with whether its store cannot commit. */
  readonly isStoreFailing?: (() => Promise<boolean>) | undefined
  readonly tokens: AgentEntryTokens
  readonly membership: Membership
  readonly createRunner: (deps: Omit<RunnerDependencies, 'tls'>) => CheckRunner
  readonly persistence: Persistence
  readonly clock: Clock
  /** In [0, 1). */
  readonly random: () => number
  readonly log: Logger
  readonly metrics: Metrics
  readonly readNamedFiles?: NamedFiles | undefined
  /** Differs after each boot of the machine. */
  readonly bootId?: string | undefined
  /** The file system's notifications by default. */
  readonly watchDirectory?: typeof watchDirectory | undefined
  /** A connection to Docker or Podman by default. */
  readonly connectEngine?: typeof DockerEngine.connect | undefined
  /** Stops the process after the agent has left the cluster. */
  readonly stop: () => void
}

/** The slots for fast checks. Together with those for slow checks, they stay well below any open file limit. */
const checkConcurrency = 128
export interface AgentComponents {
  readonly local: LocalState
  readonly health: HealthState
  /** State persisted by the previous agent process. */
  readonly restored: Restored
  readonly aliases: AgentAliasSource
  readonly containers: ContainerPermissions | undefined
  readonly runner: CheckRunner
  readonly tagChecks: TagChecks
  readonly states: CheckStates
  readonly history: CheckHistory
  readonly checkChanges: CheckChanges
  readonly firstFailures: FirstFailureLog
  readonly recovery: Recovery
  readonly registrations: Registrations
  readonly overrides: Overrides
  readonly overrideGuard: OverrideGuard
  readonly sync: Sync
  readonly reloader: Reloader
  readonly autoReload: AutoReload
  readonly reconciler: Reconciler
  readonly sources: readonly ServiceSource[]
}

export interface ReloadEvents {
  readonly onSettings: (settings: Settings) => void
  readonly onReload: (report: ReloadReport, scope: ReloadScope) => void
  readonly onOverride: () => void
}

/** How long a reload waits for a sync, in ms. A server that hangs would take 15 s. */
export const maxReloadWaitMs = 3000

/** Creates and wires the agent's components. Checks and syncing do not run until they are started. */
export function createAgentComponents(deps: AgentDependencies, events: ReloadEvents): AgentComponents {
  const { settings, persistence, clock } = deps
  const local = new LocalState({ discardOutput: settings.discardCheckOutput, now: () => clock.now() })
  logStatusChanges(local, deps.log.child('checks'))
  const firstFailures = new FirstFailureLog(local, deps.log.child('checks'), clock)
  const history = new CheckHistory(local, () => clock.now())
  const checkChanges = new CheckChanges(local)
  const restored = persistence.restore()
  const health = new HealthState(local, service => reconciling.sync.publishedStatus(service))
  const { aliases, containers } = createAliases(deps, { local, health }, () => reloader.settings)
  const createRunner: CreateRunner = (report, onRun) =>
    deps.createRunner({
      clock,
      random: deps.random,
      aliases,
      concurrency: checkConcurrency,
      onRun,
      isLeaving: id => reloader.load.leavingChecks.has(id),
      secrets: deps.initial.load.secrets,
      reports: {
        report,
        reap: (serviceId, checkId) => {
          local.because({ reason: `its check ${JSON.stringify(checkId)} was critical for too long` }, () => {
            registrations.reap(serviceId, checkId)
          })
        },
      },
    })
  const { runner, tagChecks } = createRunners(deps, { local, checkChanges }, createRunner, (id, status, output) => {
    firstFailures.record(id, status, reloader.settings.discardCheckOutput ? '' : output)
    local.setStatus(id, status, output)
    health.release(id)
  })
  const states = createCheckStates(deps, { local, runner, restored })
  const reconciling = createReconciling(deps, { local, health, runner, states, restored, checkChanges }, events)
  const { reloader, registrations } = reconciling
  registerGauges(deps, local)
  return {
    local,
    health,
    restored,
    aliases,
    containers,
    runner,
    tagChecks,
    states,
    history,
    checkChanges,
    firstFailures,
    recovery: createRecovery(deps, { local, health, runner, aliases }, reconciling),
    ...reconciling,
  }
}

/** Creates the source of alias checks, and what limits the aliases of containers. */
function createAliases(
  { settings: { nodeName }, acl, tokens, watchNode, clock }: AgentDependencies,
  { local, health }: Pick<AgentComponents, 'local' | 'health'>,
  settings: () => Settings,
): Pick<AgentComponents, 'aliases' | 'containers'> {
  const token = (): string => settings().sources.docker.token || tokens.default
  const containers = acl && new ContainerPermissions({ acl, local, nodeName, token, clock })
  const entryTokens = new EntryTokens(local, tokens)
  const tokenOf = (checkId: string): string => entryTokens.check(checkId)
  const aliases = new AgentAliasSource({ node: nodeName, local, health, watchNode, tokenOf, containers, clock })
  return { aliases, containers }
}

/** Creates the runner of the checks that decide about health, and the one of `tags_from_checks`. */
function createRunners(
  { settings, bootId, log }: AgentDependencies,
  { local, checkChanges }: Pick<AgentComponents, 'local' | 'checkChanges'>,
  createRunner: CreateRunner,
  report: CheckReports['report'],
): Pick<AgentComponents, 'runner' | 'tagChecks'> {
  const runner = createRunner(report, id => {
    checkChanges.addCheck(id)
  })
  const tagChecks = new TagChecks({
    local,
    createRunner,
    onRun: serviceId => {
      checkChanges.addServices([serviceId])
    },
    nodeAddress: servedNodeAddress(settings),
    bootId,
    log: log.child('checks'),
  })
  return { runner, tagChecks }
}

/** Creates the reconciler, the components that give it its inputs, and those that report its results. */
function createReconciling(
  deps: AgentDependencies,
  {
    local,
    health,
    runner,
    states,
    restored,
    checkChanges,
  }: Pick<AgentComponents, 'local' | 'health' | 'runner' | 'states' | 'restored' | 'checkChanges'>,
  events: ReloadEvents,
) {
  const { persistence, clock } = deps
  const log = deps.log.child('agent')
  const settings = (): Settings => reloader.settings
  const reconciler: Reconciler = new Reconciler({
    records: restoreRecords(restored, clock),
    nodeAddress: servedNodeAddress(deps.settings),
    sources: () => sources,
    onReconciled: serviceIds => {
      overrides.refresh(serviceIds)
    },
    onApplied: serviceIds => {
      checkChanges.addServices(serviceIds)
    },
    secrets: deps.initial.load.secrets,
    local,
    health,
    runner,
    states,
    persistence,
    clock,
    log,
  })
  const onReconciled = (): void => {
    reloader.revalidate()
  }
  const registrations = new Registrations({ local, reconciler, onReconciled, persistence, clock, log })
  const sync = createSync(deps, { health, reconciler }, settings)
  const reloader = createReloader(deps, { reconciler, sync }, events)
  const autoReload = new AutoReload({ ...deps, log, reloader })
  const sources = createSources(deps, reconciler, settings)
  const overrides = new Overrides({ local, reconciler, clock, log, onChange: events.onOverride })
  const overrideGuard = new OverrideGuard({ local, registrations, files: () => reconciler.files })
  return { reconciler, registrations, sync, reloader, autoReload, sources, overrides, overrideGuard }
}

const createRecovery = (
  { settings, nodeId, clock }: AgentDependencies,
  { local, health, runner, aliases }: Pick<AgentComponents, 'local' | 'health' | 'runner' | 'aliases'>,
  { reconciler, sync, reloader }: Pick<AgentComponents, 'reconciler' | 'sync' | 'reloader'>,
): Recovery =>
  new Recovery({
    local,
    health,
    runner,
    aliases,
    self: { name: settings.nodeName, id: nodeId },
    markerOf: checkId => reconciler.records.checks.get(checkId)?.marker,
    publishedStatus: service => sync.publishedStatus(service),
    onlyPassing: () => reloader.settings.dns.onlyPassing,
    clock,
  })

/** The sources besides the files and the API, in order of precedence. A new source is one more entry of this list. */
const createSources = (
  deps: AgentDependencies,
  reconciler: Reconciler,
  settings: () => Settings,
): readonly ServiceSource[] => [
  new DockerSource({
    ...deps,
    log: deps.log.child('docker'),
    settings,
    dockerHost: process.env.DOCKER_HOST,
    stopped: reconciler,
  }),
]

function createCheckStates(
  { clock, persistence, bootId }: AgentDependencies,
  { local, runner, restored }: Pick<AgentComponents, 'local' | 'runner' | 'restored'>,
): CheckStates {
  return new CheckStates(
    {
      local,
      clock,
      bootId,
      save: (id, status) => {
        persistence.setStatus(id, status)
      },
      ttlDeadline: id => runner.ttlDeadline(id),
    },
    restored.statuses,
  )
}

/** `current` returns the active settings, which reloads replace. */
function createSync(
  deps: AgentDependencies,
  { health, reconciler }: Pick<AgentComponents, 'health' | 'reconciler'>,
  current: () => Settings,
): Sync {
  const { settings, target, tokens, nodeId, membership, clock, random, metrics } = deps
  return new Sync({
    local: health,
    target,
    tokens,
    beforeFullSync: () => {
      reconciler.repair()
    },
    node: () => nodeData(current(), nodeId),
    consulService: consulService({ server: settings.server, ports: { raft: settings.ports.server } }),
    checkUpdateInterval: () => current().checkUpdateInterval,
    members: () => datacenterSize(membership),
    clock,
    random,
    log: deps.log.child('sync'),
    metrics,
  })
}

function createReloader(
  deps: AgentDependencies,
  { reconciler, sync }: Pick<AgentComponents, 'reconciler' | 'sync'>,
  events: ReloadEvents,
): Reloader {
  const { source, initial, settings, clock, metrics } = deps
  return new Reloader({
    source,
    initial,
    settings,
    readNamedFiles: deps.readNamedFiles,
    reconciler,
    clock,
    metrics,
    log: deps.log.child('config'),
    pushed: () => sync.hasPushedWithin(isSingleServer(settings) ? Infinity : maxReloadWaitMs),
    ...events,
  })
}

function registerGauges({ metrics, persistence }: AgentDependencies, local: LocalState): void {
  metrics.gauge('agent.services', 'services of this node', () => local.services().size)
  metrics.gauge('agent.checks', 'checks of this node', () => local.checks().size)
  metrics.gauge('agent.unsaved_entries', 'registrations that are not persisted yet and would be lost on restart', () =>
    persistence.unsaved(),
  )
}
