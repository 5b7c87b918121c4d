import { catalogTarget } from '../../agent/index.js'
import { managementPolicyId, type Catalog, type SyncTarget } from '../../catalog/index.js'
import { TokenPermissions } from '../../acl/store/index.js'
import {
  awaitedTask,
  ClusterMembership,
  type RpcTokenResolver,
  createCoordinateBatch,
  decide,
  queryManifest,
  queryProtected,
  Keyrings,
  type LeaderTask,
  type Formation,
  type Membership,
  type ServerInfo,
  type ReadinessSource,
  type Wan,
} from '../../cluster/index.js'
import type { Caller } from '../../model/acl/access.js'
import { deferred } from '../../lib/async/deferred.js'
import { StallClock } from '../../lib/async/stall-clock.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { unrestrictedCaller } from '../../policy/index.js'
import { DnsPermissions } from '../../dns/index.js'
import { startAclReplication } from '../acl/acl-replication.js'
import { initializeServerAcls, startAclLeaderTask } from '../acl/acl-leader-task.js'
import { startInitialTokenTask } from '../acl/initial-token.js'
import { enrollmentReaperTask } from './enrollment-reaper-task.js'
import { serveEnrollments } from '../../setup/index.js'
import { MirrorTask } from '../../migration/index.js'
import { openCoordinates } from '../cluster/local-coordinates.js'
import { sameName } from '../../lib/text/same-name.js'
import { openNodeRequests } from '../cluster/node-requests.js'
import { postdatedTokenProblems } from '../problems/postdated-tokens.js'
import { interruptedRestoreProblems, restoreProblems, revivedTokenProblems } from '../problems/restore-problems.js'
import { openProbeKey } from '../cluster/probe-key.js'
import { hostResponds, isClosedPort } from '../../lib/net/host-responds.js'
import { recordDnsDenial, recordSyncDenial } from '../acl/acl-denials.js'
import { serverRemoteViews } from '../cluster/remote-views.js'
import { ServerClusterId } from '../cluster/server-cluster-id.js'
import { openWan, withWan } from '../cluster/server-wan.js'
import type { RoleDeps, ServerChangeLog, ServerRole } from './role.js'
import { selfServer } from '../cluster/self-info.js'
import { ServerPermissions } from '../acl/server-permissions.js'
import { overloadProblems, rejectionProblems, replicationProblems } from '../problems/server-problems.js'
import { isSecondary } from '../../config/index.js'
import { bindingProblems } from '../problems/binding-problems.js'
import { unreadableEntryProblems } from '../problems/entry-problems.js'
import { enforcementProblems } from '../problems/enforcement-problems.js'
import { knownAgents, outdatedProblems } from '../problems/outdated-problems.js'
import { initialTokenProblems } from '../problems/token-problems.js'
import { openSnapshots } from './server-snapshots.js'
import { unlessRejected } from './rejected-server.js'
import { afterDeclarations, openDeclarations, referencesOf } from './server-declarations.js'
import { openExternalChecks, otherLeader } from './server-external-checks.js'
import { failoverDatacenters, hubOptionsOf, queriesFor, registerHandlers } from './server-handlers.js'
import { writeAtStart } from './write-at-start.js'
import { openFleet } from './server-fleet.js'
import { readProblemReport, readRevisions, ReportTable, revisionChange } from '../../fleet/index.js'

/** The parts of a server that depend on its store: the catalog, and how it joins other servers. */
export interface ServerBackend {
  readonly store: 'single-server' | 'raft' | 'external-etcd'
  readonly catalog: Catalog
  readonly changeLog: ServerChangeLog
  readonly formation?: Formation
  /** Joins the other servers. Rejects if the agent must exit. */
  readonly start: () => Promise<void>
  readonly leaderTasks?: readonly LeaderTask[]
  readonly lastContact?: () => number
  readonly readiness: ReadinessSource
  readonly isStoreFailing?: ServerRole['isStoreFailing']
}

/** Opens the role of a server, which stores the catalog and serves it to client agents and other datacenters. */
export function serverRole(deps: RoleDeps, backend: ServerBackend): ServerRole {
  const { settings, nodeId, rpc, tokens, clock, random, log, metrics, problems, closers } = deps
  const { acl, datacenter } = settings
  const { catalog, changeLog, store, isStoreFailing, lastContact = () => 0 } = backend
  const isSingleServer = store === 'single-server'
  // Only servers decide that something has failed, so only they need to know whether they were stalled.
  const stalls = closers.own('stall clock', new StallClock(clock))
  const clusterId = new ServerClusterId(deps, catalog)

  // The membership depends on the WAN and the leader's tasks, which in turn read the membership. The cycle is safe,
  // because they read it only after they have started.
  const wan: Wan = openWan(deps, catalog, () => membership)
  const permissions = acl.enabled
    ? new TokenPermissions({ state: catalog, datacenter, defaultPolicy: acl.defaultPolicy, now: () => clock.now() })
    : undefined
  const callers =
    permissions
    && new ServerPermissions({
      settings,
      catalog,
      local: permissions,
      callers: callersOf(backend, permissions),
      wan,
      clock,
    })
  const mirror = new MirrorTask({
    settings,
    catalog,
    callers,
    tokens,
    clock,
    log: log.child('mirror'),
    metrics,
    problems,
  })
  const declarations = openDeclarations(deps, catalog, referencesOf(wan, callers))
  const externalChecks = openExternalChecks(deps, { catalog, declarations, stalls, membership: () => membership })
  const probeKey = openProbeKey(deps)
  const reports = new ReportTable(clock)
  const membership: ClusterMembership = new ClusterMembership({
    self: () => listedServer(selfServer(settings, nodeId, rpc.server), settings),
    expect: settings.bootstrapExpect,
    store,
    isStoreFailing,
    catalog,
    calls: rpc,
    probeKey,
    machine: deps.machine,
    onOwnReboot: deps.serversChanged,
    onReport: ({ id, name }, { problemReport, newRevisions }, ttl) => {
      reports.set(id, readProblemReport(problemReport), ttl)
      for (const revision of readRevisions(newRevisions)) changeLog.record(revisionChange(name, revision), {})
    },
    hostResponds,
    ...(rpc.server.ports.wan > 0 && { wan }),
    encrypted: deps.identities.agent.keyring !== undefined,
    reconnectTimeout: settings.cluster.reconnectTimeout,
    holdTimeout: settings.cluster.rpcHoldTimeout,
    autopilot: settings.cluster.autopilot,
    stalls,
    clock,
    random,
    log: log.child('cluster'),
    ...(backend.formation !== undefined && { formation: backend.formation }),
    leaderTasks: [
      () => startAclLeaderTask({ settings, load: deps.load, catalog, clock, log: log.child('acl') }, declarations),
      () => startAclReplication({ settings, catalog, wan, tokens, clock, log: log.child('acl') }),
      mirror.start,
      () => externalChecks.start(),
      enrollmentReaperTask(deps, catalog),
      awaitedTask({ catalog, isClosedPort, defaultPort: settings.ports.serfLan, clock, log: log.child('cluster') }),
      ...(backend.leaderTasks ?? []),
    ],
  })
  closers.own('membership', membership)
  problems.add(
    overloadProblems(() => membership.overloadedMs, settings.nodeName, clock),
    rejectionProblems(() => membership.rejection, settings.nodeName),
    restoreProblems(catalog, datacenter),
    interruptedRestoreProblems(catalog, settings.nodeName, datacenter),
    unreadableEntryProblems(catalog),
    outdatedProblems(() => knownAgents(membership, datacenter)),
  )
  const isDamaged = backend.formation?.isDamaged(nodeId) === true
  const snapshots = openSnapshots(deps, catalog, clusterId, membership)

  // The coordinates of this server and of the client agents are written in batches.
  const batch = createCoordinateBatch({ catalog, server: rpc.server, clock, log: log.child('coordinates') })
  closers.own('batch of coordinates', batch)
  const coordinates = openCoordinates(deps, membership, update => {
    batch.add(update)
    return Promise.resolve()
  })

  // The RPCs of client agents and other servers.
  rpc.key.setSource(() => catalog.clusterKey.get())
  if (callers !== undefined) rpc.access.setResolver(callers)
  // Until a single server has registered, its catalog has the address and the check statuses of its previous run.
  const registered = deferred()
  if (isSingleServer) rpc.server.holdLookups(registered.promise)
  const readiness = afterDeclarations(backend, declarations)
  const datacenters = failoverDatacenters(deps, catalog, wan, callers)
  const queriesOf = queriesFor(deps, catalog, datacenters, callers)
  const views = serverRemoteViews(deps, wan, hubOptionsOf(catalog, callers))
  registerHandlers(deps, { catalog, readiness, lastContact, membership, wan, views, queriesOf, permissions: callers })

  const membershipWithWan = withWan(membership, wan)
  monitorAcls(deps, backend, membershipWithWan)
  const { owner, decisions } = openNodeRequests(deps, {
    membership,
    probeKey,
    decide: async (secret, request) => decide(catalog, (await callers?.of(secret)) ?? unrestrictedCaller, request),
  })
  const dnsAccess =
    callers
    && new DnsPermissions({
      permissions: { of: secret => callers.ofSync(secret) },
      onDenied: recordDnsDenial(deps.denials),
      token: () => tokens.dns,
    })
  return {
    kind: isSingleServer ? 'single-server' : 'cluster-server',
    catalog,
    membership: membershipWithWan,
    readiness: unlessRejected(readiness, () => membership.rejection),
    declarations,
    externalChecks,
    mirror,
    snapshots,
    changeLog,
    fleet: openFleet(deps, {
      catalog,
      reports,
      snapshots,
      operator: store === 'raft' ? membership.operator : undefined,
    }),
    reportDeployment: started => {
      for (const revision of started) changeLog.record(revisionChange(settings.nodeName, revision), {})
    },
    joinTokens: serveEnrollments(
      { settings, identity: deps.identities.agent, rpcServer: rpc.server, clock, log },
      catalog,
      membership,
    ),
    syncTarget: syncTargetOf(deps, backend, callers),
    isStoreFailing,
    forward: {
      datacenter: name => wan.route(name),
      owner,
      decisions,
      findProtected: (node, entries) => queryProtected(catalog, rpc.agentRpc, node, entries),
      // A single server may have no cluster port.
      manifestOf: node =>
        sameName(node, settings.nodeName) ? deps.machine.readManifest() : queryManifest(catalog, rpc.agentRpc, node),
      leader: () => {
        const name = otherLeader(catalog, membership, nodeId)?.name
        return name === undefined ? undefined : owner(name)?.route
      },
    },
    coordinates: {
      get local() {
        return coordinates.local
      },
      ofDatacenters: () => wan.coordinates(),
    },
    datacenters,
    keyrings: keyringsOf(deps, backend, membership, wan),
    permissions,
    callers,
    tokenLookup: callers,
    dns: {
      ...(dnsAccess && { access: dnsAccess }),
      queries: queriesOf(settings.nodeName, () => tokens.dns),
      remote: name => views.of(name),
      views,
      ...(!isSingleServer && { freshness: { barrier: () => catalog.barrier(), age: lastContact } }),
    },
    lastContact,
    start: async () => {
      changeLog.start()
      await backend.start()
      await clusterId.start()
      if (acl.enabled) startInitialTokenTask(deps, catalog)
      if (isSingleServer) await writeAtStart(deps, () => membership.start()).then(registered.resolve)
      else startOnceLoaded(catalog, membership, deps)
      wan.start()
      coordinates.start()
      if (!isDamaged) snapshots.start()
    },
  }
}

/**
 * Returns the sync target for this server's own entries: its catalog, which authorizes them like requests. In a new
 * cluster the ACLs are initialized first, so that the configured token is valid as soon as the server is ready.
 */
function syncTargetOf(
  { settings, load, clock, log, denials }: RoleDeps,
  { catalog, store }: ServerBackend,
  permissions: ServerPermissions | undefined,
): SyncTarget {
  const target = catalogTarget(
    catalog,
    permissions && {
      callerOf: token => permissions.of(token),
      onDenied: recordSyncDenial(denials),
    },
  )
  if (store === 'single-server' || !settings.acl.enabled) return target
  return {
    ...target,
    read: async (node, token) => {
      await catalog.barrier()
      if (catalog.policies.get(managementPolicyId) === undefined)
        await initializeServerAcls({ settings, load, catalog, clock, log })
      return target.read(node, token)
    },
  }
}

/**
 * Resolves tokens once the catalog is loaded. An unknown token is retried after a barrier, because another server may
 * have just created it.
 */
const callersOf = ({ catalog, store }: ServerBackend, permissions: TokenPermissions): RpcTokenResolver => {
  const afterBarrier = (secret: string): Promise<Caller> => catalog.barrier().then(() => permissions.of(secret))
  return {
    of: secret => {
      if (!catalog.loaded) return afterBarrier(secret)
      try {
        return permissions.of(secret)
      } catch (error) {
        if (store === 'single-server' || !(error instanceof MusterError) || error.code !== 'ACL_NOT_FOUND') throw error
        return afterBarrier(secret)
      }
    },
  }
}

/** Returns the cluster-wide keyring operator, if this agent has a keyring. */
function keyringsOf(
  { settings, nodeId, rpc, identities, clock }: RoleDeps,
  { formation }: ServerBackend,
  membership: ClusterMembership,
  wan: Wan,
): Keyrings | undefined {
  const { keyring, verifyOutgoing } = identities.agent
  if (keyring === undefined) return undefined
  return new Keyrings({
    server: rpc.server,
    client: rpc.client,
    remote: rpc.remote,
    agentRpc: rpc.agentRpc,
    keyring,
    verifyOutgoing,
    hasRaft: formation !== undefined,
    clock,
    self: () => selfServer(settings, nodeId, rpc.server),
    members: () => membership.members(),
    servers: () => membership.servers(),
    wan,
  })
}

function monitorAcls(
  { settings, identities, clock, problems }: RoleDeps,
  { catalog }: ServerBackend,
  membership: Membership,
): void {
  problems.add(
    enforcementProblems(() => membership.members(), { name: settings.nodeName, hasAcls: settings.acl.enabled }),
  )
  if (!settings.acl.enabled) return
  problems.add(bindingProblems(catalog))
  const ca = () => identities.agent.keyring?.keys[0].servers.publicKey
  problems.add(revivedTokenProblems(catalog, ca, clock), postdatedTokenProblems(catalog, ca, clock))
  if (isSecondary(settings)) problems.add(replicationProblems(catalog, settings.primaryDatacenter))
  else problems.add(initialTokenProblems(catalog, settings.acl.tokens.initialManagement))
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
