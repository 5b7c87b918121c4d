import path from 'node:path'
import { deferred } from '../../lib/async/deferred.js'
import type { Catalog } from '../../catalog/index.js'
import { catalogAutopilotStore, EtcdFailover, Formation } from '../../cluster/index.js'
import { openEtcdProcess, isDiskLow, type EtcdProcess } from '../../store/etcd/supervisor/index.js'
import { damagedTag } from '../../model/catalog/health.js'
import type { Store } from '../../store/index.js'
import { openSharedCatalog, openQuorum, readinessSourceFrom } from './shared-catalog.js'
import { revertToSingleServer } from './revert-to-single-server.js'
import type { DamageMark } from './damage-mark.js'
import type { RoleDeps } from './role.js'
import { divergedDataProblems, etcdProcessProblems, peerProblems } from '../problems/server-problems.js'
import { openAutoJoin } from '../cluster/auto-join.js'
import { withKeyringOverride } from '../startup/keyring-file.js'
import { initFileIn } from '../../setup/index.js'
import { selfServer } from '../cluster/self-info.js'
import type { ServerBackend } from './server-role.js'
import { openEtcdQuota, type EtcdQuota } from './etcd-quota.js'
import { Fullness, openSharedStore, sharedPeers } from './shared-store.js'
import { openChangeLog } from './server-change-log.js'
import { startHashComparison } from './server-hashes.js'
import { waitAtMost } from '../../lib/async/wait-at-most.js'
import { failedWritesIn } from '../../lib/fs/failed-writes.js'

/** The store waits for its last writes. Without a quorum, they end only when they time out or etcd stops. */
const storeCloseTimeoutMs = 2000

/** A server in a cluster where each server runs its own etcd. */
export function raftBackend(deps: RoleDeps, damage: DamageMark): ServerBackend {
  const { config, settings, nodeId, rpc, moveFailures, restart, clock, log, closers } = deps
  const { cluster } = settings
  const quota = openEtcdQuota(deps)
  const fullness = new Fullness(quota.writes)
  const store = deferred<Store>()
  const process = openProcess(deps, quota)
  const catalog = openSharedCatalog(deps, store.promise, quota.writes)
  const changeLog = openChangeLog(deps, catalog)
  moveFailures.started()
  const targets = openAutoJoin(deps, 'lan')
  const peers = sharedPeers(deps, () => catalog)
  const isSetUp = settings.enrollment === 'done' || initFileIn(config.initial.load) !== undefined
  const formation: Formation = new Formation({
    self: selfServer(settings, nodeId, rpc.server),
    dataDir: settings.dataDir,
    expect: settings.bootstrapExpect,
    etcdProcess: process,
    openStore: connection => openSharedStore(deps, fullness, connection, peers, () => formation.isLeaving),
    startJoin: cluster.startJoin,
    retryJoin: {
      addresses: targets.addresses,
      autoJoin: targets.autoJoin,
      interval: cluster.retryInterval,
      maxAttempts: cluster.retryMax,
    },
    onJoinExhausted: deps.onFatal,
    onBootstrapFailed: error => {
      if (deps.previousStore === undefined) return
      moveFailures.attemptFailed(error)
      if (!moveFailures.isPersistent || !revertToSingleServer(deps, error)) return
      // No further attempt may start while the other components close, which awaits this too.
      formation.close().catch(() => undefined)
      restart()
    },
    restart,
    rejoinAfterLeave: cluster.rejoinAfterLeave,
    aclToken: () => settings.acl.tokens.initialManagement || deps.tokens.agent,
    agentToken: () => (isSetUp && deps.tokens.agent !== '' ? deps.tokens.agent : undefined),
    server: rpc.server,
    client: rpc.client,
    agentRpc: rpc.agentRpc,
    onOtherCluster: (address, id) => rpc.guard.recordSkipped(address, id),
    clock,
    log: log.child('cluster'),
    recordChange: changeLog.record,
    autopilotStore: catalogAutopilotStore(catalog, cluster.autopilot),
    holdTimeout: cluster.rpcHoldTimeout,
    catalog,
    ...(settings.acl.enabled && { enrollmentBarrier: () => catalog.barrier() }),
    memberStatus: id => statusOf(catalog, id),
    isDamaged: id => (id === nodeId ? damage.isDamaged : damagedTag in (catalog.members.get(id)?.tags ?? {})),
    ...(deps.previousStore && { singleServerCatalog: deps.previousStore }),
  })
  closers.own('formation', formation)
  // If autopilot removed this server while the other components close, it would join again with its lost address.
  closers.onClosing(() => {
    if (deps.machine.hasMoved?.() === true) formation.close().catch(() => undefined)
  })
  let openStore: Store | undefined
  closers.add('store', () => openStore && waitAtMost(clock, storeCloseTimeoutMs, openStore.close()))
  store.resolve(formation.store)
  formation.store.then(
    opened => {
      openStore = opened
      moveFailures.succeeded()
      // An imported store has been moved aside by now.
      deps.previousStore?.markUnused()
    },
    () => undefined,
  )
  registerRaftMetrics(deps, formation)
  deps.problems.add(
    etcdProcessProblems(process),
    divergedDataProblems(process),
    peerProblems(() => formation.peerFailures(), deps.settings.datacenter),
  )
  startFailover(deps, formation, process)
  startHashComparison(deps, { catalog, formation, etcdProcess: process, damage })
  const quorum = openQuorum(deps, catalog)
  const readiness = readinessSourceFrom(deps, () => ({
    state: formation.state,
    hasLeader: formation.leader.address !== '',
    msSinceQuorum: quorum.msSinceContact,
    loaded: catalog.loaded,
    isQuotaExhausted: fullness.isFull,
    isDiskFull: () => isDiskLow(settings.dataDir),
    isDiskFailing: () => process.state !== 'running' && failedWritesIn(path.join(settings.dataDir, 'etcd')).length > 0,
    failures: () => withKeyringOverride([...formation.failures(), ...rpc.rejections.list()], deps),
    lookupFailures: targets.autoJoin?.failures ?? [],
    now: clock.now(),
    reachable: formation
      .servers()
      .map(({ id }) => id)
      .filter(id => formation.isReachable(id)),
  }))
  return {
    store: 'raft',
    catalog,
    changeLog,
    formation,
    readiness,
    start: () => formation.started,
    lastContact: () => {
      if (damage.isDamaged) return Infinity
      return formation.leader.address === '' ? (quorum.msSinceContact ?? 0) : quorum.age
    },
  }
}

function startFailover(deps: RoleDeps, formation: Formation, process: EtcdProcess): void {
  const { nodeId, rpc, clock, log, closers } = deps
  const failover = new EtcdFailover({
    self: nodeId,
    formation,
    etcdProcess: process,
    rpc: rpc.client,
    clock,
    log: log.child('cluster'),
  })
  rpc.server.setFailover(failover)
  closers.own('failover', failover)
}

function registerRaftMetrics({ metrics }: RoleDeps, formation: Formation): void {
  metrics.gauge('raft.is_leader', '1 if this server is the Raft leader, 0 otherwise', () =>
    Number(formation.leader.isSelf),
  )
}

function openProcess({ settings, nodeId, identities, clock, log, metrics }: RoleDeps, quota: EtcdQuota): EtcdProcess {
  const { cluster, etcd, nodeName: node, datacenter } = settings
  return openEtcdProcess({
    program: etcd.program,
    directory: path.resolve(settings.dataDir, 'etcd'),
    name: nodeId,
    bindAddress: settings.bindAddr,
    advertiseAddress: settings.advertiseAddr,
    port: settings.ports.server,
    space: quota.space,
    onStatus: quota.onStatus,
    raftMultiplier: cluster.raftMultiplier,
    ...(identities.raft !== undefined && { identity: { keyring: identities.raft, node, datacenter } }),
    clock,
    log: log.child('etcd'),
    metrics,
  })
}

/** Ignores the `left` state: a server that left removed itself from Raft, so if it is back in Raft it is rejoining. */
function statusOf(catalog: Catalog, id: string) {
  const state = catalog.members.get(id)?.state
  return state === 'left' ? undefined : state
}
