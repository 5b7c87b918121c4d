import { Catalog } from '../../catalog/index.js'
import {
  ClientMembership,
  coordinateUpdateMethod,
  DenialReporter,
  RemoteTokenResolver,
  remoteSyncTarget,
  serverFeed,
  ServerPool,
  serversFile,
  upstreams,
} from '../../cluster/index.js'
import { joinedThrough } from '../lifecycle/role-file.js'
import { openAutoJoin } from '../cluster/auto-join.js'
import { openCoordinates } from '../cluster/local-coordinates.js'
import { nodeAgentUpstream } from '../cluster/node-agent-upstream.js'
import { openProbeKey } from '../cluster/probe-key.js'
import { openClientDns } from '../cluster/client-dns.js'
import type { Role, RoleDeps } from './role.js'
import { selfInfo } from '../cluster/self-info.js'

/** Opens the role of a client agent, which stores no catalog and queries the servers. */
export async function clientRole(deps: RoleDeps): Promise<Role> {
  const { settings, calls, clock, log, opened } = deps
  const pool = await openPool(deps)
  const permissions = openPermissions(deps, pool)
  const membership = openMembership(deps, pool, () => persisted?.discard())
  const views = deps.views.open('', {
    ...{ rpc: calls.client, servers: pool, clock, log: log.child('views') },
    // The server learns of a revocation before this agent's token cache does.
    onDenied: () => permissions?.refreshSoon(deps.tokens.dns),
  })
  opened.add('views', () => {
    views.close()
  })
  const catalog = await Catalog.open({ store: views.store, clock })
  opened.add('catalog', () => {
    catalog.close()
  })
  const { persisted, ...dns } = openClientDns(deps, { pool, views, permissions })
  const coordinates = openCoordinates(deps, membership, async update => {
    await pool.call(coordinateUpdateMethod, update, { mayRepeat: true })
  })
  return {
    catalog,
    membership,
    standing: membership,
    target: remoteSyncTarget(pool),
    alwaysCurrent: true,
    alone: false,
    ...(permissions && { callers: permissions }),
    forward: {
      servers: upstreams(calls.client, pool, clock),
      views,
      owner: node => nodeAgentUpstream(membership, calls.anyone, node),
    },
    places: {
      get own() {
        return coordinates.own
      },
      ofDatacenters: () => [],
    },
    eventFeed: serverFeed({
      call: (method, body, options) => pool.call(method, body, { ...options, mayRepeat: true }),
      node: settings.nodeName,
      clock,
      log: log.child('events'),
    }),
    ...dns,
    begin: async () => {
      await membership.start()
      coordinates.start()
    },
  }
}

/** Returns a resolver that fetches token permissions from the servers; undefined if ACLs are disabled. */
function openPermissions(
  { settings: { acl }, calls, refusals, clock, opened }: RoleDeps,
  pool: ServerPool,
): RemoteTokenResolver | undefined {
  const { enabled, ttl, downPolicy, defaultPolicy } = acl
  if (!enabled) return undefined
  const permissions = new RemoteTokenResolver({ ttl, downPolicy, defaultPolicy, pool, clock })
  calls.access.decideBy(permissions)
  const reports = new DenialReporter({ pool, secretOf: accessor => permissions.secretOf(accessor), clock })
  opened.add('denial reports', () => {
    reports.close()
  })
  refusals.follow(reports.add)
  return permissions
}

/** Opens the server pool with the servers known at the last shutdown. */
async function openPool({ settings, nodeId, tokens, calls, clock, log, opened }: RoleDeps): Promise<ServerPool> {
  const file = serversFile(settings.dataDir, clock, log.child('cluster'))
  opened.add('list of servers', () => file.close())
  return new ServerPool({
    agentId: nodeId,
    initial: await file.read(),
    rpc: calls.client,
    token: () => tokens.agent,
    clock,
    changed: servers => {
      file.write(servers)
    },
  })
}

function openMembership(deps: RoleDeps, pool: ServerPool, onLeft: () => void): ClientMembership {
  const { settings, nodeId, calls, clock, random, log, opened, serversChanged, giveUp } = deps
  const { cluster, dataDir } = settings
  const self = () => selfInfo(settings, nodeId, calls.server)
  const { addresses, autoJoin } = openAutoJoin(deps, 'lan')
  const membership = new ClientMembership({
    self,
    pool,
    probeKey: openProbeKey(deps),
    anyone: calls.anyone,
    server: calls.server,
    port: settings.ports.serfLan,
    startJoin: cluster.startJoin,
    retryJoin: cluster.startJoin.length + cluster.retryJoin.length > 0 ? addresses : joinedThrough(dataDir),
    autoJoin,
    retryInterval: cluster.retryInterval,
    retryMax: cluster.retryMax,
    onServers: serversChanged,
    onLeft,
    onAbandoned: giveUp,
    clock,
    random,
    log: log.child('cluster'),
  })
  opened.add('membership', () => membership.close())
  deps.problems.add(() => membership.problems())
  const monitor = pool.monitor({ members: () => membership.members().length, log: log.child('cluster') })
  opened.add('server monitor', () => {
    monitor.close()
  })
  return membership
}
