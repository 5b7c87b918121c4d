import { MusterError } from '../../lib/errors.js'
import type { AgentSelfJson } from '../../model/api/agent.js'
import type { ApiClient } from './client.js'

/** Reads `/v1/agent/self`. The result is empty if the agent cannot be reached or the token lacks `agent:read`. */
export async function tryReadSelf(client: ApiClient): Promise<Partial<AgentSelfJson>> {
  try {
    return await client.get<AgentSelfJson>('/v1/agent/self')
  } catch (error) {
    if (error instanceof MusterError || error instanceof SyntaxError) return {}
    throw error
  }
}

/** The node name and datacenter of the agent that `client` is connected to. */
export async function agentIdentity(client: ApiClient, signal?: AbortSignal) {
  const { Config } = await client.get<AgentSelfJson>('/v1/agent/self', {}, signal)
  return { node: Config.NodeName, datacenter: Config.Datacenter }
}
