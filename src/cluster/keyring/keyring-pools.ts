// Turns the agents' responses to a keyring operation into the result or error that Consul's keyring API would return.

import { MusterError } from '../../lib/errors.js'
import { keyringChangeError } from '../../lib/tls/index.js'
import type { AgentKeyringResponse, DatacenterKeyringResponse, AgentKeys, KeyChange } from './keyring-messages.js'

/**
 * The keys of one pool, as Consul reports them. A pool is all agents in a datacenter, or the servers of all
 * datacenters.
 */
export interface KeyringPool {
  /** Whether this is the WAN pool of servers. */
  readonly wan: boolean
  readonly datacenter: string
  /** Number of agents that have each key, and that use it as the primary key. Keys are in the format of `encrypt`. */
  readonly keys: Readonly<Record<string, number>>
  readonly primaryKeys: Readonly<Record<string, number>>
  readonly agents: number
}

interface AgentPool {
  readonly wan: boolean
  readonly datacenter: string
  readonly agents: readonly AgentKeyringResponse[]
}

/** Returns the WAN pool, unless `localOnly`, followed by the datacenter pools with the local one first. */
export function poolsOf(responses: readonly DatacenterKeyringResponse[], localOnly: boolean): readonly AgentPool[] {
  const local = responses.map(response => ({ wan: false, ...response }))
  if (localOnly) return local
  const agents = responses.flatMap(({ datacenter, agents }) =>
    agents.filter(({ server }) => server).map(agent => ({ ...agent, name: `${agent.name}.${datacenter}` })),
  )
  return [{ wan: true, datacenter: responses[0]?.datacenter ?? '', agents }, ...local]
}

/** Counts the agents that have each key. Agents that did not respond count toward the total only. */
export function summarizePools(pools: readonly AgentPool[]): readonly KeyringPool[] {
  const texts = keysById(pools.flatMap(({ agents }) => agents.flatMap(keysOf)))
  const countKeys = (keys: AgentKeys): Readonly<Record<string, number>> => {
    const counts: Record<string, number> = {}
    for (const { id, text } of keys) {
      const label = texts.get(id) ?? text
      counts[label] = (counts[label] ?? 0) + 1
    }
    return counts
  }
  return pools.map(({ wan, datacenter, agents }) => ({
    wan,
    datacenter,
    keys: countKeys(agents.flatMap(keysOf)),
    primaryKeys: countKeys(agents.flatMap(agent => keysOf(agent).slice(0, 1))),
    agents: agents.length,
  }))
}

/**
 * Throws if any agent would reject the change, or failed to list its keys.
 * @throws MusterError KEYRING_FAILED
 */
export function assertChangeAllowed(
  responses: readonly DatacenterKeyringResponse[],
  { change, id }: Extract<KeyChange, { readonly id: string }>,
): void {
  assertNoFailures(
    responses.map(({ datacenter, agents }) => ({
      datacenter,
      agents: agents.map((agent): AgentKeyringResponse => {
        if ('error' in agent) return agent
        const rejection = keyringChangeError(change, id, agent.keys)
        return rejection === undefined ? agent : { name: agent.name, server: agent.server, error: rejection.message }
      }),
    })),
  )
}

/**
 * Throws if any agent reported a failure, using Consul's wording.
 * @throws MusterError KEYRING_FAILED
 */
export function assertNoFailures(responses: readonly DatacenterKeyringResponse[]): void {
  const failures = poolsOf(responses, false).flatMap(({ wan, datacenter, agents }) => {
    const failed = agents.flatMap(agent => ('error' in agent ? [`${agent.name}: ${agent.error}`] : []))
    if (failed.length === 0) return []
    const pool = wan ? 'WAN' : `${datacenter} (LAN)`
    return [`${pool} error: ${failed.length}/${agents.length} nodes reported failure`, ...failed]
  })
  if (failures.length > 0) throw keyringFailed(failures)
}

/** Combines several failures in Consul's multi-error format. */
export const keyringFailed = (failures: readonly string[]): MusterError =>
  new MusterError(
    'KEYRING_FAILED',
    `${failures.length} error${failures.length === 1 ? '' : 's'} occurred:\n${failures.map(failure => `\t* ${failure}\n`).join('')}\n`,
    { hint: 'muster keyring -list shows how many agents have each key; it is safe to repeat the change' },
  )

const keysOf = (agent: AgentKeyringResponse): AgentKeys => ('keys' in agent ? agent.keys : [])

/**
 * Maps key IDs to keys. Client agents may hold only a "join key", a restricted key that is derived from the full key,
 * has the same ID and starts with `join`. The full key is preferred for display.
 */
function keysById(keys: AgentKeys): ReadonlyMap<string, string> {
  const texts = new Map<string, string>()
  for (const { id, text } of keys) if (!texts.has(id) || !text.startsWith('join')) texts.set(id, text)
  return texts
}
