import { setTimeout } from 'node:timers/promises'
import type { ClusterAgent } from '../../test/support/cluster-agent.js'

const lookupIntervalMs = 5000

/** Two blocking queries, which are repeated a second after an error, and regular lookups. */
export function runApplications(agent: ClusterAgent, signal: AbortSignal): Promise<unknown> {
  const watch = async (path: string): Promise<void> => {
    for (let index = '0'; !signal.aborted;) {
      const response = await agent.api(`${path}?index=${index}`, { signal }).catch(() => undefined)
      await response?.arrayBuffer().catch(() => undefined)
      const next = response?.headers.get('x-consul-index') ?? undefined
      if (next === undefined) await setTimeout(1000)
      index = next ?? index
    }
  }
  const resolve = async (): Promise<void> => {
    for (await setTimeout(Math.random() * lookupIntervalMs); !signal.aborted; await setTimeout(lookupIntervalMs))
      await agent.dig('consul.service.consul').catch(() => undefined)
  }
  return Promise.all([watch('/v1/kv/watched'), watch('/v1/health/service/consul'), resolve()])
}
