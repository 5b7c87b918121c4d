import { MusterError } from '../../common/errors.js'
import { keyringRefusal } from '../../tls/index.js'
import type { AgentAnswer, DatacenterAnswer, HeldKeys, KeyChange } from './keyring-messages.js'

/** What Consul shows of the keys of one pool: all agents of a datacenter, or the servers of all of them. */
export interface KeyringPool {
  /** Whether it is the pool of servers. */
  readonly wan: boolean
  readonly datacenter: string
  /** How many have a key, and how many use it, by the keys as `encrypt` has them. */
  readonly keys: Readonly<Record<string, number>>
  readonly primaryKeys: Readonly<Record<string, number>>
  readonly agents: number
}

interface Pool {
  readonly wan: boolean
  readonly datacenter: string
  readonly agents: readonly AgentAnswer[]
}

/** The pools of datacenters, the own one first. The pool of servers comes before them, unless only one is wanted. */
export function poolsOf(answers: readonly DatacenterAnswer[], localOnly: boolean): readonly Pool[] {
  const local = answers.map(answer => ({ wan: false, ...answer }))
  if (localOnly) return local
  const agents = answers.flatMap(({ datacenter, agents }) =>
    agents.filter(({ server }) => server).map(agent => ({ ...agent, name: `${agent.name}.${datacenter}` })),
  )
  return [{ wan: true, datacenter: answers[0]?.datacenter ?? '', agents }, ...local]
}

/** Who has which key. Agents that did not answer count among all, and have none. */
export function shownPools(pools: readonly Pool[]): readonly KeyringPool[] {
  const texts = textsOf(pools.flatMap(({ agents }) => agents.flatMap(heldBy)))
  const counted = (keys: HeldKeys): Readonly<Record<string, number>> => {
    const counts: Record<string, number> = {}
    for (const { id, text } of keys) {
      const shown = texts.get(id) ?? text
      counts[shown] = (counts[shown] ?? 0) + 1
    }
    return counts
  }
  return pools.map(({ wan, datacenter, agents }) => ({
    wan,
    datacenter,
    keys: counted(agents.flatMap(heldBy)),
    primaryKeys: counted(agents.flatMap(agent => heldBy(agent).slice(0, 1))),
    agents: agents.length,
  }))
}

/**
 * Refuses where an agent could not make a change. Agents that do not answer are no reason: they may be away for good.
 * @throws MusterError KEYRING_FAILED
 */
export function assertPossible(
  answers: readonly DatacenterAnswer[],
  { change, id }: Extract<KeyChange, { readonly id: string }>,
): void {
  assertDone(
    answers.map(({ datacenter, agents }) => ({
      datacenter,
      agents: agents.map((agent): AgentAnswer => {
        if ('error' in agent) return { ...agent, keys: [] }
        const refusal = keyringRefusal(change, id, agent.keys)
        return refusal === undefined ? agent : { name: agent.name, server: agent.server, error: refusal.message }
      }),
    })),
  )
}

/**
 * Refuses where an agent did not do what was asked, in the words that Consul has for that.
 * @throws MusterError KEYRING_FAILED
 */
export function assertDone(answers: readonly DatacenterAnswer[]): void {
  const faults = poolsOf(answers, false).flatMap(({ wan, datacenter, agents }) => {
    const failed = agents.flatMap(agent => ('error' in agent ? [`${agent.name}: ${agent.error}`] : []))
    if (failed.length === 0) return []
    const pool = wan ? 'WAN' : `${datacenter} (LAN)`
    return [`${pool} error: ${failed.length}/${agents.length} nodes reported failure`, ...failed]
  })
  if (faults.length > 0) throw keyringFailed(faults)
}

/** What Consul answers when something went wrong in several places. */
export const keyringFailed = (faults: readonly string[]): MusterError =>
  new MusterError(
    'KEYRING_FAILED',
    `${faults.length} error${faults.length === 1 ? '' : 's'} occurred:\n${faults.map(fault => `\t* ${fault}\n`).join('')}\n`,
    { hint: 'muster keyring -list shows how many agents have each key; it is safe to repeat the change' },
  )

const heldBy = (agent: AgentAnswer): HeldKeys => ('keys' in agent ? agent.keys : [])

/** Keys by their ids. Client agents may have join keys, which are shown as the keys that these were made from. */
function textsOf(keys: HeldKeys): ReadonlyMap<string, string> {
  const texts = new Map<string, string>()
  for (const { id, text } of keys) if (!texts.has(id) || !text.startsWith('join')) texts.set(id, text)
  return texts
}
