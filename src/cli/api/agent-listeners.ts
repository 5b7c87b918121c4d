import { MusterError } from '../../lib/errors.js'
import type { ApiClient } from './client.js'

/** The part of `/v1/agent/self` that lists an agent's listen addresses. */
export interface AgentListeners {
  /** Consul lacks `HasClusterPort`. */
  readonly Config?: { readonly HasClusterPort?: boolean }
  readonly Member?: { readonly Addr: string; readonly Port: number } | null
  readonly DebugConfig?: { readonly DNSAddrs?: readonly string[]; readonly DNSDomain?: string }
}

/** Where the agent listens; empty if it cannot be reached or the token lacks `agent:read`. */
export async function agentListeners(client: ApiClient): Promise<AgentListeners> {
  try {
    return await client.get<AgentListeners>('/v1/agent/self')
  } catch (error) {
    if (error instanceof MusterError || error instanceof SyntaxError) return {}
    throw error
  }
}
