import { Catalog, type CoordinateUpdate } from '../../catalog/index.js'
import {
  ClientMembership,
  coordinateUpdateMethod,
  decideRemotely,
  DenialReporter,
  KnownAddresses,
  lookUpAtServer,
  RemoteTokenResolver,
  remoteSyncTarget,
  rpcLimitOf,
  serverFeed,
  ServerPool,
  serversFile,
  upstreamRoute,
  waitingOverLimit,
} from '../../cluster/index.js'
import { FairLimiter } from '../../lib/async/fair-limiter.js'
import { savedJoinAddresses } from '../startup/role-file.js'
import { withKeyringOverride } from '../startup/keyring-file.js'
import { openAutoJoin } from '../cluster/auto-join.js'
import { openCoordinates } from '../cluster/local-coordinates.js'
import { openNodeRequests } from '../cluster/node-requests.js'
import { takeNewNodeId, type NewNodeIdDeps } from '../cluster/new-node-id.js'
import { giveUpCopiedEnrollment } from '../../setup/index.js'
import { openProbeKey } from '../cluster/probe-key.js'
import { openClientDns } from './client-dns.js'
import { watchViewedNode } from '../cluster/watch-viewed-node.js'
import { outdatedProblems } from '../problems/outdated-problems.js'
import type { AgentRole, RoleDeps } from './role.js'
import { selfInfo } from '../cluster/self-info.js'

/** What a client agent needs to become a node of its own if it is a clone. */
type CloneDeps = Pick<NewNodeIdDeps, 'persistence' | 'restart'>

interface MembershipDeps extends CloneDeps {
  readonly pool: ServerPool
  readonly probeKey: string
  readonly onLeft: () => void
}

/** Opens the role of a client agent, which stores no catalog and queries the servers. */
export async function clientRole(deps: RoleDeps, { persistence, restart }: CloneDeps): Promise<AgentRole> {
  const { settings, rpc, clock, log, closers } = deps
  const pool = await openPool(deps)
  const rpcLimiter = new FairLimiter(clock, rpcLimitOf(settings.limits))
  const permissions = openPermissions(deps, pool)
  const probeKey = openProbeKey(deps)
  const membership = openMembership(deps, { pool, probeKey, persistence, restart, onLeft: () => persisted?.discard() })
  const views = deps.views.open('', {
    rpc: rpc.client,
    servers: pool.selector,
    mayDefer: true,
    clock,
    log: log.child('views'),
    // The server learns of a revocation before this agent's token cache does.
    onDenied: () => permissions?.refreshSoon(deps.tokens.dns),
  })
  closers.add('views', () => {
    views.close()
  })
  const catalog = await Catalog.open({ store: views.store, clock })
  closers.add('catalog', () => {
    catalog.close()
  })
  const { persisted, dns, localEntries } = openClientDns(deps, { pool, views, permissions, rpcLimiter })
  const report = async (update: CoordinateUpdate): Promise<void> => {
    await pool.call(coordinateUpdateMethod, update, { mayRetry: true, mayDefer: true })
  }
  const coordinates = openCoordinates(deps, membership, report, pool.sparing(rpc.agentRpc))
  const { owner, decisions } = openNodeRequests(deps, { membership, probeKey, decide: decideRemotely(pool) })
  return {
    catalog,
    viewedCatalogs: () => views.catalogs(),
    membership,
    readiness: membership,
    reportDeployment: started => {
      membership.reportSoon(started)
    },
    syncTarget: {
      ...remoteSyncTarget({ call: waitingOverLimit(pool, rpcLimiter, 'the sync of this agent', clock) }),
      allowsAll: !settings.acl.enabled,
    },
    watchNode: watchViewedNode(views, permissions),
    alwaysCurrent: true,
    clusterChange: pool.clusterChange,
    isSingleServer: false,
    ...(permissions && {
      callers: permissions,
      tokenLookup: { areUnknown: lookUpAtServer(pool), leaseMs: () => pool.timings.leaseMs },
    }),
    forward: {
      servers: upstreamRoute(rpc.client, pool.selector, clock),
      rpcLimiter,
      clusterChange: pool.clusterChange,
      views,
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
    eventFeed: eventFeedOf(deps, pool),
    dns,
    localEntries,
    start: async () => {
      await membership.start()
      coordinates.start()
    },
  }
}

const eventFeedOf = ({ settings, clock, log }: RoleDeps, pool: ServerPool) =>
  serverFeed({
    call: (method, body, options) => pool.call(method, body, options),
    backOff: (failures, signal) => pool.selector.backOff(failures, signal),
    node: settings.nodeName,
    clock,
    log: log.child('events'),
  })

/** Returns a resolver that fetches token permissions from the servers; undefined if ACLs are disabled. */
function openPermissions(
  { settings: { acl }, rpc, denials, clock, closers }: RoleDeps,
  pool: ServerPool,
): RemoteTokenResolver | undefined {
  const { enabled, ttl, downPolicy, defaultPolicy } = acl
  if (!enabled) return undefined
  const permissions = new RemoteTokenResolver({ ttl, downPolicy, defaultPolicy, pool, clock })
  rpc.access.setResolver(permissions)
  const reports = new DenialReporter({ pool, secretOf: accessor => permissions.secretOf(accessor), clock })
  closers.add('denial reports', () => {
    reports.close()
  })
  denials.setListener(reports.add)
  return permissions
}

/** Opens the server pool with the servers known at the last shutdown. */
async function openPool(deps: RoleDeps): Promise<ServerPool> {
  const { settings, nodeId, tokens, rpc, clock, random, log, closers } = deps
  const file = serversFile(settings.dataDir, clock, log.child('cluster'))
  closers.add('list of servers', () => file.close())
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

function openMembership(
  deps: RoleDeps,
  { pool, probeKey, persistence, restart, onLeft }: MembershipDeps,
): ClientMembership {
  const { settings, nodeId, rpc, clock, random, log, closers, serversChanged, onFatal } = deps
  const { cluster, dataDir } = settings
  const self = () => selfInfo(settings, nodeId, rpc.server)
  const { addresses, autoJoin } = openAutoJoin(deps, 'lan')
  const knownAddresses = new KnownAddresses({ dataDir, clock, random, log: log.child('cluster') })
  closers.add('known addresses', () => knownAddresses.close())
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
    onCloned: takeNewNodeId({ settings, nodeId, persistence, restart, clock, log }),
    onDuplicated: giveUpCopiedEnrollment({ settings, restart, log }),
    onJoinExhausted: onFatal,
    clock,
    random,
    log: log.child('cluster'),
  })
  closers.add('membership', () => membership.close())
  deps.problems.add(() => membership.problems())
  return membership
}
