import { Catalog } from '../../catalog/index.js'
import {
  DenialReporter,
  lookUpAtServer,
  RemoteTokenResolver,
  remoteSyncTarget,
  rpcLimitOf,
  serverFeed,
  upstreamRoute,
  waitingOverLimit,
  type PersistedViews,
  type ServerPool,
} from '../../cluster/index.js'
import { FairLimiter } from '../../lib/async/fair-limiter.js'
import { watchViewedNode } from '../cluster/watch-viewed-node.js'
import { openClientDns } from './client-dns.js'
import type { RoleDeps, RemoteCatalogParts } from './role.js'

interface RemoteCatalog {
  readonly role: RemoteCatalogParts
  readonly persisted: PersistedViews | undefined
}

/** Opens the parts of a role that read and write the catalog through the servers of a pool. */
export async function openRemoteCatalog(deps: RoleDeps, pool: ServerPool): Promise<RemoteCatalog> {
  const { settings, rpc, clock, log, closers } = deps
  const rpcLimiter = new FairLimiter(clock, rpcLimitOf(settings.limits))
  const permissions = openPermissions(deps, pool)
  const views = deps.views.open('', {
    rpc: rpc.client,
    servers: pool.selector,
    mayDefer: true,
    clock,
    log: log.child('views'),
    // The server learns of a revocation before this agent's token cache does.
    onDenied: () => permissions?.refreshSoon(deps.tokens.dns),
  })
  closers.own('views', views)
  const catalog = closers.own('catalog', await Catalog.open({ store: views.store, clock }))
  const { persisted, dns, localEntries } = openClientDns(deps, { pool, views, permissions, rpcLimiter })
  const role: RemoteCatalogParts = {
    catalog,
    viewedCatalogs: () => views.catalogs(),
    syncTarget: {
      ...remoteSyncTarget({ call: waitingOverLimit(pool, rpcLimiter, 'the sync of this agent', clock) }),
      allowsAll: !settings.acl.enabled,
    },
    watchNode: watchViewedNode(views, permissions),
    clusterChange: pool.clusterChange,
    callers: permissions,
    tokenLookup: permissions && { areUnknown: lookUpAtServer(pool), leaseMs: () => pool.timings.leaseMs },
    forward: {
      servers: upstreamRoute(rpc.client, pool.selector, clock),
      rpcLimiter,
      clusterChange: pool.clusterChange,
      views,
    },
    eventFeed: eventFeedOf(deps, pool),
    dns,
    localEntries,
  }
  return { role, persisted }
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
  closers.own('denial reports', reports)
  denials.setListener(reports.add)
  return permissions
}
