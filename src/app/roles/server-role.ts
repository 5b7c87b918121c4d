import { catalogTarget } from '../../agent/index.js'
import { managementPolicyId, preparedQueries, type Catalog, type SyncTarget } from '../../catalog/index.js'
import { TokenPermissions } from '../../acl/store/index.js'
import {
  registerAgeHandler,
  registerDenialHandlers,
  asAgent,
  ClusterMembership,
  type RpcTokenResolver,
  createCoordinateBatch,
  registerDatacenters,
  registerQueryHandler,
  registerSyncHandlers,
  registerTokenHandler,
  serveEvents,
  ViewHub,
  Keyrings,
  memberMethods,
  openRpc,
  type LeaderTask,
  type Formation,
  type Membership,
  type ServerInfo,
  type ReadinessSource,
  type Wan,
} from '../../cluster/index.js'
import { registerServerTimes } from '../../compat/server-times.js'
import type { Caller } from '../../acl/model/access.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { DnsPermissions, queryResultFilter } from '../../dns/index.js'
import { registerCertificateHandler } from '../../cluster/rpc/index.js'
import { startAclReplication } from '../acl/acl-replication.js'
import { initializeServerAcls, startAclLeaderTask } from '../acl/acl-leader-task.js'
import { mirrorTask } from '../mirror-consul.js'
import { openCoordinates } from '../cluster/local-coordinates.js'
import { nodeAgentUpstream } from '../cluster/node-agent-upstream.js'
import { openProbeKey } from '../cluster/probe-key.js'
import { hostResponds } from '../../lib/net/host-responds.js'
import { recordDnsDenial, recordSyncDenial } from '../acl/acl-denials.js'
import { serverRemoteViews } from '../cluster/remote-views.js'
import { openWan, withWan } from '../cluster/server-wan.js'
import type { Role, RoleDeps } from './role.js'
import { selfServer } from '../cluster/self-info.js'
import { ServerPermissions } from '../acl/server-permissions.js'
import { replicationProblems } from '../problems/server-problems.js'
import { warnOfUnappliedAcls } from '../acl/unapplied-acl-warning.js'

/** The parts of a server that depend on its store: the catalog, and how it joins other servers. */
export interface ServerKind {
  readonly store: 'own' | 'raft' | 'shared'
  readonly catalog: Catalog
  readonly formation?: Formation
  /** Joins the other servers. Rejects if the agent must exit. */
  readonly begin: () => Promise<void>
  readonly leaderTasks?: readonly LeaderTask[]
  readonly lastContact?: () => number
  readonly standing: ReadinessSource
}

/** Opens the role of a server, which stores the catalog and serves it to client agents and other datacenters. */
export function serverRole(deps: RoleDeps, kind: ServerKind): Role {
  const { settings } = deps
  const { catalog } = kind
  const wan: Wan = openWan(deps, catalog, () => membership)
  const rights = tokenPermissionsOf(deps, catalog)
  const callers = rights && serverPermissionsOf(deps, kind, rights, wan)
  const mirror = mirrorTask({ ...deps, catalog, callers, log: deps.log.child('mirror') })
  const membership = openClusterMembership(deps, kind, wan, mirror)
  const batch = openCoordinateBatch(deps, catalog)
  const coordinates = openCoordinates(deps, membership, update => {
    batch.add(update)
    return Promise.resolve()
  })
  deps.calls.key.follow(() => catalog.clusterKey.get())
  if (callers !== undefined) deps.calls.access.decideBy(callers)
  const queriesOf = queriesFor(deps, catalog, wan, callers)
  const views = serverRemoteViews(deps, wan, hubOptionsOf(catalog, callers))
  registerHandlers(deps, kind, { membership, wan, views, queriesOf, rights: callers })
  if (kind.store !== 'own') monitorAcls(deps, catalog)
  return {
    catalog,
    membership: withWan(membership, wan),
    standing: kind.standing,
    target: targetOf(deps, kind, callers),
    alwaysCurrent: kind.store === 'own',
    alone: kind.store === 'own',
    forward: {
      datacenter: name => wan.route(name),
      owner: node => nodeAgentUpstream(membership, deps.calls.anyone, node),
    },
    places: {
      get own() {
        return coordinates.own
      },
      ofDatacenters: () => wan.coordinates(),
    },
    others: wan.remote,
    ...keyringsOf(deps, membership, wan),
    ...(rights && { rights }),
    ...(callers && { callers }),
    dns: {
      ...(callers && { access: dnsPermissionsOf(deps, callers) }),
      queries: queriesOf(settings.nodeName, () => deps.tokens.dns),
      remote: datacenter => views.of(datacenter),
      views,
      ...(kind.store !== 'own' && {
        freshness: { barrier: () => catalog.barrier(), age: kind.lastContact ?? (() => 0) },
      }),
    },
    ...(kind.lastContact !== undefined && { lastContact: kind.lastContact }),
    begin: async () => {
      await kind.begin()
      if (kind.store === 'own') await membership.start()
      else startOnceLoaded(catalog, membership, deps)
      wan.start()
      coordinates.start()
    },
  }
}

const hubOptionsOf = (catalog: Catalog, permissions: ServerPermissions | undefined) => ({
  members: () => catalog.members.count,
  ...(permissions && { callerOf: (token: string) => permissions.of(token) }),
})

const serverPermissionsOf = ({ settings, clock }: RoleDeps, kind: ServerKind, own: TokenPermissions, wan: Wan) =>
  new ServerPermissions({ settings, catalog: kind.catalog, own, callers: callersOf(kind, own), wan, clock })

const dnsPermissionsOf = ({ refusals, tokens }: RoleDeps, permissions: ServerPermissions): DnsPermissions =>
  new DnsPermissions({
    rights: { of: secret => permissions.now(secret) },
    onDenied: recordDnsDenial(refusals),
    token: () => tokens.dns,
  })

/**
 * Returns the sync target for this server's own entries: its catalog, which authorizes them like requests. In a new
 * cluster the ACLs are initialized first, so that the configured token is valid as soon as the server is ready.
 */
function targetOf(
  { settings, clock, log, refusals }: RoleDeps,
  { catalog, store }: ServerKind,
  permissions: ServerPermissions | undefined,
): SyncTarget {
  const target = catalogTarget(
    catalog,
    permissions && {
      callerOf: token => permissions.of(token),
      onDenied: recordSyncDenial(refusals),
    },
  )
  if (store === 'own' || !settings.acl.enabled) return target
  return {
    ...target,
    read: async (node, token) => {
      await catalog.barrier()
      if (catalog.policies.get(managementPolicyId) === undefined)
        await initializeServerAcls({ settings, catalog, clock, log })
      return target.read(node, token)
    },
  }
}

/** Returns a factory for prepared query runners, each for one source node and filtered by one token. */
const queriesFor =
  ({ settings, random }: RoleDeps, catalog: Catalog, wan: Wan, permissions: ServerPermissions | undefined) =>
  (nodeName: string, token: () => string) =>
    preparedQueries({
      catalog,
      random,
      datacenter: settings.datacenter,
      nodeName,
      others: wan.remote,
      token,
      ...(permissions && { sees: queryResultFilter({ of: secret => permissions.now(secret) }, token) }),
    })

/**
 * Resolves tokens once the catalog is loaded. An unknown token is retried after a barrier, because another server may
 * have just created it.
 */
const callersOf = ({ catalog, store }: ServerKind, permissions: TokenPermissions): RpcTokenResolver => {
  const later = (secret: string): Promise<Caller> => catalog.barrier().then(() => permissions.of(secret))
  return {
    of: secret => {
      if (!catalog.loaded) return later(secret)
      try {
        return permissions.of(secret)
      } catch (error) {
        if (store === 'own' || !(error instanceof MusterError) || error.code !== 'ACL_NOT_FOUND') throw error
        return later(secret)
      }
    },
  }
}

function openClusterMembership(
  deps: RoleDeps,
  kind: ServerKind,
  wan: Wan,
  mirror: () => { close(): void },
): ClusterMembership {
  const { settings, nodeId, calls, tokens, clock, random, log, opened } = deps
  const membership = new ClusterMembership({
    self: () => listedServer(selfServer(settings, nodeId, calls.server), settings),
    expect: settings.bootstrapExpect,
    store: kind.store,
    catalog: kind.catalog,
    calls,
    probeKey: openProbeKey(deps),
    hostResponds,
    ...(calls.server.ports.wan > 0 && { wan }),
    encrypted: deps.identities.agent.keyring !== undefined,
    reconnectTimeout: settings.cluster.reconnectTimeout,
    holdTimeout: settings.cluster.rpcHoldTimeout,
    autopilot: settings.cluster.autopilot,
    clock,
    random,
    log: log.child('cluster'),
    ...(kind.formation !== undefined && { formation: kind.formation }),
    leaderTasks: [
      () =>
        startAclLeaderTask({
          settings,
          catalog: kind.catalog,
          declared: deps.declaredAccess,
          nodeId,
          clock,
          log: log.child('acl'),
        }),
      () => startAclReplication({ settings, catalog: kind.catalog, wan, tokens, clock, log: log.child('acl') }),
      mirror,
      ...(kind.leaderTasks ?? []),
    ],
  })
  opened.add('membership', () => membership.close())
  return membership
}

/** Returns the cluster-wide keyring operator, if this agent has a keyring. */
function keyringsOf(
  { settings, nodeId, calls, identities, clock }: RoleDeps,
  membership: ClusterMembership,
  wan: Wan,
): Pick<Role, 'keyrings'> {
  const { keyring, verifyOutgoing } = identities.agent
  if (keyring === undefined) return {}
  const keyrings = new Keyrings({
    ...calls,
    keyring,
    verifyOutgoing,
    clock,
    self: () => selfServer(settings, nodeId, calls.server),
    members: () => membership.members(),
    servers: () => membership.servers(),
    wan,
  })
  return { keyrings }
}

/** Returns the token resolver; undefined if ACLs are disabled. */
const tokenPermissionsOf = (
  { settings: { acl, datacenter }, clock }: RoleDeps,
  catalog: Catalog,
): TokenPermissions | undefined =>
  acl.enabled
    ? new TokenPermissions({ state: catalog, datacenter, defaultPolicy: acl.defaultPolicy, now: () => clock.now() })
    : undefined

function monitorAcls({ settings, declaredAccess, clock, log, problems, opened }: RoleDeps, catalog: Catalog): void {
  if (!settings.acl.enabled) return
  problems.add(replicationProblems(catalog, settings.primaryDatacenter))
  // Only the leader writes declared ACL objects, from its own files, which may differ from this server's.
  const telling = warnOfUnappliedAcls({ catalog, declared: declaredAccess, clock, log: log.child('acl'), problems })
  opened.add('look at declared access', () => {
    telling.close()
  })
}

/** Registers the RPC handlers for client agents and other servers. */
function registerHandlers(
  { settings: { autoEncrypt, datacenter }, calls: { server }, identities: { raft }, clock, refusals }: RoleDeps,
  { catalog, standing, lastContact: age = () => 0 }: ServerKind,
  {
    membership,
    wan,
    views,
    queriesOf,
    rights,
  }: {
    readonly membership: ClusterMembership
    readonly rights: ServerPermissions | undefined
    readonly wan: Wan
    readonly views: ReturnType<typeof serverRemoteViews>
    readonly queriesOf: ReturnType<typeof queriesFor>
  },
): void {
  registerSyncHandlers(server, catalog, recordSyncDenial(refusals))
  if (rights !== undefined) {
    registerTokenHandler(server, secret => rights.describe(secret))
    registerDenialHandlers(server, refusals, clock)
  }
  serveEvents(server, catalog, clock, node => {
    membership.connectionLost(node)
  })
  server.handle(memberMethods.standing, { ...openRpc, anyServer: true }, () => standing.standing())
  registerServerTimes(server, catalog, clock)
  registerQueryHandler(server, (node, { secret }) => queriesOf(node, () => secret))
  registerAgeHandler(server, name => (name !== '' ? views.age(name) : catalog.loaded ? age() : Infinity))
  new ViewHub({ ...hubOptionsOf(catalog, rights), catalog, clock, age }).register(server, datacenter =>
    views.hub(datacenter),
  )
  registerDatacenters(server, async () => {
    if (!catalog.loaded) await catalog.barrier()
    return wan.datacenters().slice(1)
  })
  if (autoEncrypt.allowTls && raft !== undefined)
    registerCertificateHandler(server, {
      needs: asAgent.needs,
      key: () => raft.keys[0],
      datacenter,
      now: () => clock.now(),
    })
}

/**
 * Returns the server as member lists show it. If another process holds its cluster ports, the lists show the configured
 * ports instead of 0, although the server is not reachable there.
 */
const listedServer = (self: ServerInfo, { ports }: RoleDeps['settings']): ServerInfo => ({
  ...self,
  ports: {
    ...self.ports,
    lan: self.ports.lan || Math.max(0, ports.serfLan),
    wan: self.ports.wan || Math.max(0, ports.serfWan),
  },
})

/** Starts membership once the catalog is loaded. Does not block startup, since the other servers may be down. */
function startOnceLoaded(catalog: Catalog, membership: Membership, { log, serversChanged }: RoleDeps): void {
  catalog.whenLoaded
    .then(() => membership.start())
    .then(serversChanged, (error: unknown) => {
      if (
        error instanceof MusterError
        && (error.code === 'CATALOG_CLOSED' || error.code === 'CLUSTER_CLOSED' || error.code === 'STORE_CLOSED')
      )
        return
      log.error('this server failed to join the cluster', { error: errorMessage(error) })
    })
}

/** Batches coordinate updates from client agents and this server into catalog writes. */
function openCoordinateBatch({ calls, clock, log, opened }: RoleDeps, catalog: Catalog) {
  const batch = createCoordinateBatch({ catalog, server: calls.server, clock, log: log.child('coordinates') })
  opened.add('coordinates on their way', () => {
    batch.close()
  })
  return batch
}
