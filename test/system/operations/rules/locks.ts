import type { Fleet } from '../fleet.js'
import { lockPrefix } from '../lock-candidate.js'
import { running, type Model } from '../model.js'

/** How long a lock may be blocked by a holder that is gone: twice the TTL of its session, and the lock delay. */
export const lockHandoverMs = 45_000

export const lockOverlaps = ({ history }: Fleet): string[] =>
  history.flatMap(({ agent, lock }) =>
    lock.overlaps.map(time => `the lock had two holders when ${agent.name} acquired it at ${time}`),
  )

/** If any machine wants the lock, exactly one runs the program, and the key names a session of that machine. */
export async function holderDifferences(fleet: Fleet, model: Model): Promise<string[]> {
  if (!running(model).some(({ wantsLock }) => wantsLock)) return []
  const [key] = await fleet.get<{ Session?: string }[]>(`/v1/kv/${lockPrefix}/.lock`)
  if (key?.Session === undefined) return ['the lock has no holder']
  const [session] = await fleet.get<{ Node: string }[]>(`/v1/session/info/${key.Session}`)
  const nodes = [...model.machines.values()].flatMap(one => (fleet.machine(one.host).lock.runsProgram ? one.node : []))
  return nodes.join() === session?.Node
    ? []
    : [`${session?.Node} has the lock, but its program runs on [${nodes.join()}]`]
}
