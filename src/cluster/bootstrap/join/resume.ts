import { MusterError } from '../../../lib/errors.js'
import { becomeVoter, othersHaveLeader, wasRemoved } from './join-raft.js'
import type { Outcome } from '../state-machine/event.js'
import type { MemberContext } from '../member-context.js'

/** Starts etcd as the existing member. Rejects with etcd's error if it fails to start and its data is still needed. */
export async function resume(life: MemberContext): Promise<Outcome> {
  const { process, member, clock } = life
  try {
    await process.start({ how: 'again' })
  } catch (error) {
    if (error instanceof MusterError && error.code === 'ETCD_REMOVED')
      return { type: 'unusable', reason: 'the cluster has removed it' }
    if (await isReplaceable(life)) return { type: 'unusable', reason: 'its data is damaged' }
    throw error
  }
  member.start()
  return { type: 'resumed', at: clock.monotonic() }
}

/** Waits for the promotion of a learner that was added before a crash, unless it has since been removed. */
export async function awaitVote(life: MemberContext): Promise<Outcome> {
  const { contacts, signal, member, clock } = life
  await contacts.round(signal)
  const cluster = await becomeVoter(life)
  if (cluster !== undefined) return { type: 'entered', cluster, at: clock.monotonic() }
  const { status } = member
  if (!signal.aborted && (status === undefined || (await wasRemoved(life, status))))
    return { type: 'unusable', reason: 'it was removed before it became a voter' }
  return { type: 'not-entered' }
}

/** Whether the local data is damaged and can be replaced from the other servers. */
export async function isReplaceable(life: MemberContext): Promise<boolean> {
  const { process, contacts, record, signal } = life
  if (!process.isDamaged) return false
  await contacts.round(signal)
  return othersHaveLeader(life, record.facts.cluster)
}
