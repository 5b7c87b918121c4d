import type { CoordinateUpdate } from '../../catalog/index.js'
import {
  ClientMembership,
  coordinateUpdateMethod,
  decideRemotely,
  KnownAddresses,
  ServerPool,
  serversFile,
} from '../../cluster/index.js'
import { savedJoinAddresses } from '../startup/role-file.js'
import { withKeyringOverride } from '../startup/keyring-file.js'
import { openAutoJoin } from '../cluster/auto-join.js'
import { openCoordinates } from '../cluster/local-coordinates.js'
import { openNodeRequests } from '../cluster/node-requests.js'
import { takeNewNodeId } from '../cluster/new-node-id.js'
import { giveUpCopiedEnrollment } from '../../setup/index.js'
import { openProbeKey } from '../cluster/probe-key.js'
import { openRemoteCatalog } from './remote-catalog.js'
import { outdatedProblems } from '../problems/outdated-problems.js'
import type { RoleDeps, ClientRole } from './role.js'
import { selfInfo } from '../cluster/self-info.js'

interface MembershipDeps {
  readonly pool: ServerPool
  readonly probeKey: string
  readonly onLeft: () => void
}

/** Opens the role of a client agent, which stores no catalog and queries the servers. */
export async function clientRole(deps: RoleDeps): Promise<ClientRole> {
  const { rpc } = deps
  const pool = await openPool(deps)
  const { role, persisted } = await openRemoteCatalog(deps, pool)
  const probeKey = openProbeKey(deps)
  const membership = openMembership(deps, { pool, probeKey, onLeft: () => persisted?.discard() })
  const report = async (update: CoordinateUpdate): Promise<void> => {
    await coordinateUpdateMethod.callServer(pool, update, { mayRetry: true, mayDefer: true })
  }
  const coordinates = openCoordinates(deps, membership, report, pool.sparing(rpc.agentRpc))
  const { owner, decisions } = openNodeRequests(deps, { membership, probeKey, decide: decideRemotely(pool) })
  return {
    ...role,
    kind: 'client',
    membership,
    readiness: membership,
    reportDeployment: started => {
      membership.reportSoon(started)
    },
    forward: {
      ...role.forward,
      owner: async node => {
        await membership.cache.follow()
        // The list lags by up to a heartbeat, and the agent may just have started.
        if (owner(node) === undefined && !pool.isDown) await membership.cache.refresh()
        return owner(node)
      },
      decisions,
    },
    coordinates: {
      get local() {
        return coordinates.local
      },
      ofDatacenters: () => [],
    },
    start: async () => {
      await membership.start()
      coordinates.start()
    },
  }
}

/** Opens the server pool with the servers known at the last shutdown. */
async function openPool(deps: RoleDeps): Promise<ServerPool> {
  const { settings, nodeId, tokens, rpc, clock, random, log, closers } = deps
  const file = closers.own('list of servers', serversFile(settings.dataDir, clock, log.child('cluster')))
  const known = await file.read()
  const pool = new ServerPool({
    agentId: nodeId,
    initial: settings.enrollment === 'pending' ? [] : known.servers,
    leaseMs: known.leaseMs,
    clusterId: known.clusterId,
    rpc: rpc.client,
    token: () => tokens.agent,
    clock,
    random,
    log: log.child('cluster'),
    changed: (servers, leaseMs, clusterId) => {
      file.write({ servers, leaseMs, clusterId })
    },
  })
  rpc.guard.setSource(() => pool.clusterId)
  deps.problems.add(
    () => pool.clusterChange.problems(),
    outdatedProblems(() => pool.servers()),
  )
  return pool
}

function openMembership(deps: RoleDeps, { pool, probeKey, onLeft }: MembershipDeps): ClientMembership {
  const { settings, nodeId, rpc, clock, random, log, closers, serversChanged, onFatal, restart } = deps
  const { persistence } = deps.config
  const { cluster, dataDir } = settings
  const self = () => selfInfo(settings, nodeId, rpc.server)
  const { addresses, autoJoin } = openAutoJoin(deps, 'lan')
  const knownAddresses = new KnownAddresses({ dataDir, clock, random, log: log.child('cluster') })
  closers.own('known addresses', knownAddresses)
  const restartAsAnother = (): void => {
    membership.cancelHeartbeats()
    restart()
  }
  const membership = new ClientMembership({
    self,
    pool,
    knownAddresses,
    guard: rpc.guard,
    probeKey,
    machine: deps.machine,
    problemReport: () => deps.problems.report(clock),
    agentRpc: rpc.agentRpc,
    server: rpc.server,
    port: settings.ports.serfLan,
    startJoin: cluster.startJoin,
    retryJoin: cluster.startJoin.length + cluster.retryJoin.length > 0 ? addresses : savedJoinAddresses(dataDir),
    autoJoin,
    retryInterval: cluster.retryInterval,
    retryMax: cluster.retryMax,
    onConnected: serversChanged,
    onLeft,
    extendFailures: failures => withKeyringOverride(failures, deps),
    onCloned: takeNewNodeId({ settings, nodeId, persistence, restart: restartAsAnother, clock, log }),
    onDuplicated: giveUpCopiedEnrollment({ settings, restart: restartAsAnother, log }),
    onJoinExhausted: onFatal,
    clock,
    random,
    log: log.child('cluster'),
  })
  closers.own('membership', membership)
  deps.problems.add(() => membership.problems())
  return membership
}
