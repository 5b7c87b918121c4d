import type { CatalogReads } from '../../../catalog/index.js'
import { lanAddress, raftAddress } from '../../addresses.js'
import { agentAt } from '../../agent-at.js'
import { fixedTimings } from '../../timings.js'
import type { AgentInfo } from '../../types.js'
import type { MemberContext } from '../member-context.js'

/**
 * Returns the server that has this node ID, if it still runs with another Raft address than `peerUrl`. A server that
 * claims the ID is then a clone, and must not get the Raft membership.
 */
export async function runningOriginal(
  { knownServers, rpc }: Pick<MemberContext, 'knownServers' | 'rpc'>,
  id: string,
  peerUrl: string,
  catalog: Pick<CatalogReads, 'members'> | undefined,
): Promise<AgentInfo | undefined> {
  const isOther = (server: AgentInfo): boolean => server.id === id && !peerUrl.endsWith(`//${raftAddress(server)}`)
  // If the original has missed a handshake, the known servers may list the clone. The catalog still has the original.
  const addresses = [...knownServers.responding(), catalog?.members.get(id)].flatMap(one =>
    one !== undefined && isOther(one.info) ? lanAddress(one.info) : [],
  )
  const responders = await Promise.all(
    [...new Set(addresses)].map(address => agentAt(rpc, address, fixedTimings.probeMs).catch(() => undefined)),
  )
  return responders.find(responder => responder?.server === true && isOther(responder))
}
