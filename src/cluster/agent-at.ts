import type { RpcClient } from './rpc/index.js'
import { methods } from './server-messages.js'
import type { AgentInfo } from './types.js'

/** Returns the agent that responds at a cluster address. The handshake names no sender, so it joins nothing. */
export const agentAt = async (rpc: Pick<RpcClient, 'call'>, address: string, timeout: number): Promise<AgentInfo> =>
  (await methods.hello.call(rpc, address, { known: [] }, { timeout })).self
