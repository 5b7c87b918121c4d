import { preparedQueries, type Catalog, type RemoteDatacenters } from '../../catalog/index.js'
import {
  memberMethods,
  openToAgents,
  registerAgeHandler,
  registerDatacenters,
  registerDecisionHandler,
  registerDenialHandlers,
  registerQueryHandler,
  registerSyncHandlers,
  registerTokenHandler,
  registerUnknownTokensHandler,
  requiresNodeWrite,
  serveEvents,
  ViewHub,
  type ClusterMembership,
  type Wan,
} from '../../cluster/index.js'
import { registerCertificateHandler } from '../../cluster/rpc/index.js'
import { queryResultFilter } from '../../dns/index.js'
import { recordSyncDenial } from '../acl/acl-denials.js'
import { failoverTokens } from '../acl/failover-tokens.js'
import type { ServerPermissions } from '../acl/server-permissions.js'
import type { serverRemoteViews } from '../cluster/remote-views.js'
import type { RoleDeps, ServerRole } from './role.js'

interface HandlerSources extends Pick<ServerRole, 'catalog' | 'readiness' | 'lastContact'> {
  readonly membership: ClusterMembership
  readonly permissions: ServerPermissions | undefined
  readonly wan: Wan
  readonly views: ReturnType<typeof serverRemoteViews>
  readonly queriesOf: ReturnType<typeof queriesFor>
}

/** Registers the RPC handlers for client agents and other servers. */
export function registerHandlers(
  { settings: { autoEncrypt, datacenter }, rpc: { server }, identities: { raft }, clock, denials }: RoleDeps,
  { catalog, readiness, lastContact: age, membership, wan, views, queriesOf, permissions }: HandlerSources,
): void {
  registerSyncHandlers(server, catalog, recordSyncDenial(denials))
  registerDecisionHandler(server, catalog)
  if (permissions !== undefined) {
    registerTokenHandler(server, secret => permissions.describe(secret))
    registerUnknownTokensHandler(server, permissions.areUnknown)
    registerDenialHandlers(server, denials, clock)
  }
  serveEvents(server, catalog, clock, node => {
    membership.connectionLost(node)
  })
  memberMethods.readiness.handle(server, { ...openToAgents, rejectDuringFailover: true }, () => readiness.readiness())
  registerQueryHandler(server, (node, { secret }) => queriesOf(node, () => secret))
  registerAgeHandler(server, name => (name !== '' ? views.age(name) : catalog.loaded ? age() : Infinity))
  const { members, callerOf } = hubOptionsOf(catalog, permissions)
  const hub = new ViewHub({ catalog, clock, age, members, ...(callerOf && { callerOf }) })
  hub.register(server, datacenter => views.hub(datacenter))
  registerDatacenters(server, async () => {
    if (!catalog.loaded) await catalog.barrier()
    return wan.datacenters().slice(1)
  })
  if (autoEncrypt.allowTls && raft !== undefined)
    registerCertificateHandler(server, {
      requires: requiresNodeWrite.requires,
      key: () => raft.keys[0],
      datacenter,
      now: () => clock.now(),
    })
}

export const hubOptionsOf = (catalog: Catalog, permissions: ServerPermissions | undefined) => ({
  members: () => catalog.members.count,
  ...(permissions && { callerOf: (token: string) => permissions.of(token) }),
})

export const failoverDatacenters = (
  { tokens }: RoleDeps,
  catalog: Catalog,
  { remote }: Wan,
  permissions: ServerPermissions | undefined,
): RemoteDatacenters =>
  permissions === undefined
    ? remote
    : { ...remote, tokensOfMachine: machine => failoverTokens(catalog, permissions, { machine, server: tokens.dns }) }

/** Returns a factory for prepared query runners, each for one source node and filtered by one token. */
export const queriesFor =
  (
    { settings, random }: RoleDeps,
    catalog: Catalog,
    others: RemoteDatacenters,
    permissions: ServerPermissions | undefined,
  ) =>
  (nodeName: string, token: () => string) =>
    preparedQueries({
      catalog,
      random,
      datacenter: settings.datacenter,
      nodeName,
      others,
      token,
      isMachine: true,
      ...(permissions && { sees: queryResultFilter({ of: secret => permissions.ofSync(secret) }, token) }),
    })
