// A single server runs without etcd. When a second server wants to join it, it must first bootstrap an etcd cluster
// from its catalog. These functions handle that request and persist the decision in `servers.json`.

import { randomUUID } from 'node:crypto'
import type { CatalogReads } from '../../../catalog/index.js'
import { errorCode } from '../../../lib/errors.js'
import type { RpcServer } from '../../rpc/index.js'
import { methods } from '../../server-messages.js'
import type { ServerInfo } from '../../types.js'
import { openFormationRecord } from '../formation-record.js'
import { checkJoinPermission, joinRequirements } from '../join/join-permission.js'
import { raftRejection } from '../join/raft-rejection.js'
import { wrongDatacenter } from '../../agent-info.js'

/**
 * Handles join requests on a single server, which runs no etcd member and must move to etcd first. If `admit` resolves,
 * the response makes the caller retry; otherwise the caller receives its error.
 */
export function registerSecondServerHandler(
  rpc: Pick<RpcServer, 'handle'>,
  self: () => ServerInfo,
  admit: (server: ServerInfo) => Promise<void>,
  catalog: CatalogReads,
): void {
  methods.joinRaft.handle(rpc, joinRequirements, async ({ server, agentToken }, caller) => {
    if (server.datacenter !== self().datacenter) throw wrongDatacenter(server)
    const rejection = raftRejection(catalog, { id: server.id, info: server, agentToken })
    if (errorCode(rejection) !== 'ACL_DENIED') checkJoinPermission(await caller.authorize(), server, catalog)
    if (rejection !== undefined) throw rejection
    await admit(server)
    return { wait: `server ${self().name} is moving its catalog to etcd` }
  })
}

/**
 * Records this server as the winner of the bootstrap election (`decided`), although no other server has voted. It then
 * bootstraps a cluster as soon as it runs with etcd.
 * @throws the system error if `servers.json` cannot be written
 */
export function decideToBootstrap(dataDir: string, nodeId: string): void {
  openFormationRecord(dataDir).set({
    bootstrap: { vote: { to: nodeId, token: randomUUID() }, decided: true },
    known: [],
    cluster: undefined,
    peerUrl: undefined,
    minVoters: undefined,
    joining: undefined,
    removed: undefined,
    left: undefined,
  })
}

/**
 * Whether this server has decided to bootstrap a cluster and has not completed that. Until it has, its etcd accepts
 * neither clients nor members.
 * @throws MusterError CLUSTER_RECORD
 */
export function isBootstrapping(dataDir: string): boolean {
  const { bootstrap, cluster } = openFormationRecord(dataDir).data
  return bootstrap.decided === true && cluster === undefined
}

/**
 * Undoes {@link decideToBootstrap} if the bootstrap never completed and the server continues as a single server. It
 * would otherwise bootstrap without votes when it is next configured for a cluster.
 * @throws MusterError CLUSTER_RECORD, or the system error
 */
export function abandonBootstrap(dataDir: string): void {
  if (isBootstrapping(dataDir)) openFormationRecord(dataDir).set({ bootstrap: {} })
}
