import type { AgentProcess } from '../support/agent-process.js'

/** A KV entry as the API returns it. */
export interface Entry {
  readonly Key: string
  readonly Session?: string
  readonly Flags: number
  readonly Value: string | null
}

/** Every key below `prefix`. */
export const entries = async (agent: AgentProcess, prefix: string): Promise<Entry[]> => {
  const response = await agent.api(`/v1/kv/${prefix}?recurse`)
  return response.status === 404 ? [] : ((await response.json()) as Entry[])
}

/** Every session of the agent. */
export const sessions = async (
  agent: AgentProcess,
): Promise<{ ID: string; Name: string; TTL: string; Behavior: string }[]> =>
  (await (await agent.api('/v1/session/list')).json()) as { ID: string; Name: string; TTL: string; Behavior: string }[]

/** Time allowed for a program to start, which is slow on a busy machine. */
export const timeoutMs = 30_000
