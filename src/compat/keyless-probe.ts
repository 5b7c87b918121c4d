import type { AgentInfo } from '../catalog/index.js'
import { lanAddress } from '../cluster/addresses.js'
import { agentAt } from '../cluster/agent-at.js'
import type { RpcClient } from '../cluster/rpc/types.js'

/**
 * Probes an agent of release 0.2.0 or earlier, which has no probe key. Its handshake proves nothing to a third party,
 * so only a server's own probe counts. Rejects if the agent does not respond.
 */
export const respondsToHandshake = (
  rpc: Pick<RpcClient, 'call'>,
  agent: AgentInfo,
  timeout: number,
): Promise<boolean> => agentAt(rpc, lanAddress(agent), timeout).then(({ id }) => id === agent.id)
