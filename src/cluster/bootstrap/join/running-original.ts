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
): Promise<AgentInfo | undefined> {
  const isOther = (server: AgentInfo): boolean => server.id === id && !peerUrl.endsWith(`//${raftAddress(server)}`)
  const known = knownServers.responding().find(({ info }) => isOther(info))
  if (known === undefined) return undefined
  const responder = await agentAt(rpc, lanAddress(known.info), fixedTimings.probeMs).catch(() => undefined)
  return responder?.server === true && isOther(responder) ? responder : undefined
}
