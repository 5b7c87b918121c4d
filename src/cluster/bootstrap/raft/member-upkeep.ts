import { recordPeerUrl } from '../join/announce-address.js'
import { wasRemoved } from '../join/join-raft.js'
import type { Outcome } from '../state-machine/event.js'
import type { MemberContext } from '../member-context.js'
import { isReplaceable } from '../join/resume.js'

/** How long a silent server that is not a member stays known. */
const nonMemberTimeoutMs = 60_000

/** Runs a member's periodic upkeep: handshakes with the other servers and checks that it is still a member. */
export async function runUpkeep(life: MemberContext, since: number): Promise<Outcome> {
  const { contacts, member, clock, signal, process } = life
  await contacts.round(signal)
  recordPeerUrl(life)
  const { status } = member
  if (await isReplaceable(life)) return { type: 'unusable', reason: 'its data is damaged' }
  if (process.state === 'removed') return { type: 'unusable', reason: 'the cluster has removed it' }
  if (status !== undefined && member.leader.address === '' && (await wasRemoved(life, status)))
    return { type: 'unusable', reason: 'it is no longer a member of the cluster' }
  if (member.leader.address !== '' && clock.monotonic() - since >= nonMemberTimeoutMs) forgetNonMembers(life)
  return { type: 'tended', at: clock.monotonic() }
}

/** Forgets servers that are not members and have been silent for too long. */
function forgetNonMembers({ contacts, member }: Pick<MemberContext, 'contacts' | 'member'>): void {
  for (const { id } of contacts.others()) {
    const isMember = member.members.some(({ name }) => name === id)
    if (!isMember && (contacts.silence(id) ?? 0) > nonMemberTimeoutMs) contacts.forget(id)
  }
}
