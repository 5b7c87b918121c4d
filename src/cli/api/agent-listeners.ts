import { MusterError } from '../../lib/errors.js'
import type { AgentSelfJson } from '../../model/api/agent.js'
import type { ApiClient } from './client.js'

/** Where the agent listens; empty if it cannot be reached or the token lacks `agent:read`. */
export async function agentListeners(client: ApiClient): Promise<Partial<AgentSelfJson>> {
  try {
    return await client.get<AgentSelfJson>('/v1/agent/self')
  } catch (error) {
    if (error instanceof MusterError || error instanceof SyntaxError) return {}
    throw error
  }
}
