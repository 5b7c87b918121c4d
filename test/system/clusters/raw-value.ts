import type { ClusterAgent } from '../../support/cluster-agent.js'

/** Reads a key consistently; '' if it does not exist. Rejects on a server error, so that `until` retries. */
export async function rawValue(agent: ClusterAgent, key: string): Promise<string> {
  const response = await agent.api(`/v1/kv/${key}?raw&consistent`)
  const text = await response.text()
  if (response.status >= 500) throw new Error(`${agent.name} cannot read ${key}: ${response.status} ${text}`)
  return text
}
