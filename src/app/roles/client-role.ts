import { Catalog } from '../../catalog/index.js'
import {
  ClientMembership,
  coordinateUpdateMethod,
  remoteQueries,
  DenialReporter,
  RemoteTokenResolver,
  remoteSyncTarget,
  serverFeed,
  ServerPool,
  type Views,
  serversFile,
  upstreams,
} from '../../cluster/index.js'
import type { Caller } from '../../acl/model/access.js'
import { DnsPermissions } from '../../dns/index.js'
import { joinedThrough } from '../lifecycle/role-file.js'
import { openCoordinates } from '../cluster/local-coordinates.js'
import { nodeAgentUpstream } from '../cluster/node-agent-upstream.js'
import { openProbeKey } from '../cluster/probe-key.js'
import { recordDnsDenial } from '../acl/acl-denials.js'
import { clientRemoteViews } from '../cluster/remote-views.js'
import type { Role, RoleDeps } from './role.js'
import { selfInfo } from '../cluster/self-info.js'

/** Opens the role of a client agent, which stores no catalog and queries the servers. */
export async function clientRole(deps: RoleDeps): Promise<Role> {
  const { settings, calls, clock, log, opened } = deps
  const pool = await openPool(deps)
  const permissions = openPermissions(deps, pool)
  const membership = openMembership(deps, pool)
  const servers = {
    addresses: () => pool.addresses(),
    failed: (address: string) => {
      pool.failed(address)
    },
  }
  const views = deps.views.open({ rpc: calls.client, servers, clock, log: log.child('views') })
  opened.add('views', () => {
    views.close()
  })
  const catalog = await Catalog.open({ store: views.store, clock })
  opened.add('catalog', () => {
    catalog.close()
  })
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
      servers: upstreams(calls.client, servers),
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
    dns: dnsOf(deps, pool, views, permissions),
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

/** Serves DNS from live views, which contain only what the DNS token may read. */
function dnsOf(
  deps: RoleDeps,
  pool: ServerPool,
  views: Views,
  permissions: RemoteTokenResolver | undefined,
): Role['dns'] {
  const token = (): string => deps.tokens.dns
  const onDenied = recordDnsDenial(deps.refusals)
  let seenBy: Caller['authorizer'] | undefined
  /** Renews the views when the token's permissions change, since an empty view would never receive an update. */
  const renewed = (): void => {
    const now = permissions?.authorizerOf(token())
    if (seenBy !== undefined && now !== undefined && now !== seenBy) views.renew()
    seenBy = now ?? seenBy
  }
  const remote = clientRemoteViews(deps, pool, (kind, name) => {
    const ready = (): true | Promise<boolean> => {
      renewed()
      return views.ready(kind, name)
    }
    const known = permissions?.lookUp(token())
    return known === undefined ? ready() : known.then(ready)
  })
  return {
    ...(permissions && {
      access: new DnsPermissions({ rights: { of: secret => permissions.known(secret) }, token, onDenied }),
    }),
    views: remote,
    remote: datacenter => remote.of(datacenter),
    queries: remoteQueries(pool, deps.settings.nodeName, token),
  }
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

function openMembership(deps: RoleDeps, pool: ServerPool): ClientMembership {
  const { settings, nodeId, calls, clock, random, log, opened, serversChanged, giveUp } = deps
  const { cluster, dataDir } = settings
  const self = () => selfInfo(settings, nodeId, calls.server)
  const membership = new ClientMembership({
    self,
    pool,
    probeKey: openProbeKey(deps),
    anyone: calls.anyone,
    server: calls.server,
    port: settings.ports.serfLan,
    startJoin: cluster.startJoin,
    retryJoin: cluster.startJoin.length + cluster.retryJoin.length > 0 ? cluster.retryJoin : joinedThrough(dataDir),
    retryInterval: cluster.retryInterval,
    retryMax: cluster.retryMax,
    onServers: serversChanged,
    onAbandoned: giveUp,
    clock,
    random,
    log: log.child('cluster'),
  })
  opened.add('membership', () => membership.close())
  return membership
}
