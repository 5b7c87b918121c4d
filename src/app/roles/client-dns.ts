import type { Caller } from '../../model/acl/access.js'
import { localInstances, localNode, withLocalChecks, type AgentApi } from '../../agent/index.js'
import type { Instance } from '../../catalog/index.js'
import {
  PersistedViews,
  rejectingOverLimit,
  remoteQueries,
  type RemoteTokenResolver,
  type ServerPool,
  type Views,
} from '../../cluster/index.js'
import { DnsPermissions } from '../../dns/index.js'
import type { FairLimiter } from '../../lib/async/fair-limiter.js'
import { sameName } from '../../lib/text/same-name.js'
import { recordDnsDenial } from '../acl/acl-denials.js'
import type { RoleDeps, RemoteCatalogParts } from './role.js'
import { clientRemoteViews } from '../cluster/remote-views.js'

interface ClientDnsDeps {
  readonly pool: ServerPool
  readonly views: Views
  readonly rpcLimiter: FairLimiter
  /** Undefined if ACLs are disabled. */
  readonly permissions: RemoteTokenResolver | undefined
}

/** Opens a client agent's DNS data: live views filtered by the DNS token, and the fallbacks for an outage. */
export function openClientDns(
  deps: RoleDeps,
  { pool, views, permissions, rpcLimiter }: ClientDnsDeps,
): Pick<RemoteCatalogParts, 'dns' | 'localEntries'> & { readonly persisted: PersistedViews | undefined } {
  const { settings, tokens, denials, clock } = deps
  const token = (): string => tokens.dns
  const onDenied = recordDnsDenial(denials)
  let lastAuthorizer: Caller['authorizer'] | undefined
  /** Renews the views when the token's permissions change, since an empty view would never receive an update. */
  const renewIfPermissionsChanged = (): void => {
    const authorizer = permissions?.authorizerOf(token())
    if (lastAuthorizer !== undefined && authorizer !== undefined && authorizer !== lastAuthorizer) views.reopen()
    lastAuthorizer = authorizer ?? lastAuthorizer
  }
  const remote = clientRemoteViews(deps, pool, (kind, name) => views.ready(kind, name))
  const withToken: typeof remote.ready = (datacenter, kind, name) => {
    const ready = (): true | Promise<boolean> => {
      renewIfPermissionsChanged()
      return remote.ready(datacenter, kind, name)
    }
    return permissions?.prefetch(token())?.then(ready) ?? ready()
  }
  /** Whether DNS may serve cached data while no server can resolve the token. */
  const mayUseCache = (): boolean =>
    permissions === undefined || (permissions.extendsCache && typeof permissions.lastResolution(token()) === 'object')
  const limitedPool = {
    call: rejectingOverLimit(pool, rpcLimiter, 'prepared queries over DNS'),
    get isDown() {
      return pool.isDown || pool.clusterChange.remainingMs > 0
    },
  }
  pool.clusterChange.onStart(previousDataMs => {
    for (const open of deps.views.all.values()) open.hold(previousDataMs)
  })
  return {
    persisted: persistViews(deps, permissions, datacenter => (datacenter === '' ? views : remote.open(datacenter))),
    dns: {
      ...(permissions && {
        access: new DnsPermissions({ permissions: { of: secret => permissions.known(secret) }, token, onDenied }),
      }),
      views: { ...remote, ready: withToken },
      remote: datacenter => remote.of(datacenter),
      queries: remoteQueries({ pool: limitedPool, nodeName: settings.nodeName, token, mayUseCache, clock }),
    },
    localEntries: agent => localEntries(deps, agent, { pool, views, mayUseCache }),
  }
}

function localEntries(
  { settings, machine }: RoleDeps,
  agent: AgentApi,
  { pool, views, mayUseCache }: Pick<ClientDnsDeps, 'pool' | 'views'> & { readonly mayUseCache: () => boolean },
): ReturnType<RemoteCatalogParts['localEntries']> {
  const isOwn = ({ node }: Instance): boolean => sameName(node.node, settings.nodeName)
  return {
    get isCutOff() {
      return pool.isDown
    },
    isOwn,
    corrected: instances => {
      if (!pool.isDown && views.age() === 0) return instances
      return machine.isAddressLost() ? instances.filter(one => !isOwn(one)) : withLocalChecks(agent, instances)
    },
    instances: service => (mayUseCache() && !machine.isAddressLost() ? localInstances(agent, service) : []),
    node: name => (mayUseCache() && sameName(name, settings.nodeName) ? localNode(agent) : undefined),
  }
}

function persistViews(
  { settings: { dataDir, datacenter, ports, enrollment }, nodeId, tokens, views, clock, log, closers }: RoleDeps,
  permissions: RemoteTokenResolver | undefined,
  open: (datacenter: string) => Views,
): PersistedViews | undefined {
  // An agent that fails to enroll under a new host name returns to its previous enrollment, and needs the file then.
  if (dataDir === '' || ports.dns < 0 || enrollment === 'pending') return undefined
  const persisted = new PersistedViews({
    dataDir,
    nodeId,
    datacenter,
    permissions,
    open,
    clock,
    log: log.child('views'),
    views: () => views.all,
    dnsToken: () => tokens.dns,
  })
  persisted.start()
  closers.own('persisted views', persisted)
  return persisted
}
