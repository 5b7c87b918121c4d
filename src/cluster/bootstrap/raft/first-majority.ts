// A cluster starts with one voter and admits the others one at a time. Until it first has a majority of
// `bootstrap_expect` as voters, it serves no requests: a write that it acknowledged could be lost with one machine.

import { errorMessage } from '../../../lib/errors.js'
import { quorum } from '../autopilot/health-rules.js'
import type { MemberContext } from '../member-context.js'

/**
 * Returns how many voters this server waits for, or undefined if its cluster has already reached that number once. A
 * restart with a lower `bootstrap_expect` lowers the number; a higher one never affects an existing cluster.
 */
export function awaitedVoters({ record, expect }: Pick<MemberContext, 'record' | 'expect'>): number | undefined {
  const { minVoters } = record.data
  return minVoters === undefined || expect === 0 ? minVoters : Math.min(minVoters, quorum(expect))
}

/**
 * Whether the cluster has ever reached the awaited number of voters. This is persisted before the function returns
 * true, so that the server does not wait again if the cluster later shrinks.
 */
export function checkFirstMajority(context: MemberContext): boolean {
  const { member, record, log } = context
  const awaited = awaitedVoters(context)
  if (awaited === undefined) return true
  if (member.peers().length < awaited) return false
  try {
    record.set({ minVoters: undefined })
    return true
  } catch (error) {
    log.debug('failed to record that the cluster has formed; will retry', { error: errorMessage(error) })
    return false
  }
}
