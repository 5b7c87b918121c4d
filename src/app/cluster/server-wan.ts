import type { Catalog } from '../../catalog/index.js'
import {
  catalogServerStore,
  decorateMembership,
  memberCounts,
  Wan,
  type ClusterMembership,
  type Membership,
  type WanServerStore,
} from '../../cluster/index.js'
import type { ClusterDeps } from './deps.js'
import { openAutoJoin } from './auto-join.js'
import { selfServer } from './self-info.js'

/** Opens a server's connection to the other datacenters. */
export function openWan(deps: ClusterDeps, catalog: Catalog, membership: () => ClusterMembership): Wan {
  const { settings, nodeId, rpc, tokens, clock, random, log, closers } = deps
  const { cluster } = settings
  const { addresses, autoJoin } = openAutoJoin(deps, 'wan')
  const directory: WanServerStore = catalogServerStore(catalog, cluster.reconnectTimeoutWan)
  const wan = new Wan({
    self: () => ({
      ...selfServer(settings, nodeId, rpc.server),
      ...(rpc.guard.id !== undefined && { clusterId: rpc.guard.id }),
    }),
    serverStore: directory,
    catalog,
    lanServers: () =>
      membership()
        .servers()
        .map(server => ({ ...server, status: membership().statusOf(server.id) })),
    isClone: () => membership().isClone,
    server: rpc.server,
    client: rpc.remote,
    token: () => tokens.replication || tokens.agent,
    startJoin: cluster.startJoinWan,
    retryJoin: addresses,
    autoJoin,
    retryInterval: cluster.retryIntervalWan,
    retryMax: cluster.retryMaxWan,
    reconnectTimeout: cluster.reconnectTimeoutWan,
    clock,
    random,
    log: log.child('wan'),
  })
  closers.own('WAN', wan)
  deps.problems.add(() => wan.failovers.problems())
  return wan
}

/** Extends leave and force-leave to the WAN. */
export function withWan(membership: ClusterMembership, wan: Wan): Membership {
  return decorateMembership(membership, {
    stats: async () => {
      const stats = await membership.stats()
      return { ...stats, serf_wan: { ...stats.serf_wan, ...memberCounts(wan.members()) } }
    },
    forceLeave: async (name, prune, token, cause) => {
      if (await wan.forceLeave(name, prune)) return
      await membership.forceLeave(name, prune, token, cause)
    },
    leave: async () => {
      await wan.leave()
      await membership.leave().catch((error: unknown) => {
        wan.resume()
        throw error
      })
    },
  })
}
