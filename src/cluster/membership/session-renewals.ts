import type { Clock } from '../../lib/async/clock.js'
import type { Duration } from '../../lib/time/duration.js'
import { MusterError } from '../../lib/errors.js'
import type { RpcClient } from '../rpc/index.js'
import { pause } from '../../lib/async/pause.js'
import { memberMethods } from './membership-messages.js'

export interface RenewalDeps {
  readonly isLeader: () => boolean
  /** Records the renewal of a session locally. */
  readonly renewLocally: (id: string) => void
  /** Returns the leader's cluster address, or '' if there is none. */
  readonly leaderAddress: () => string
  readonly client: RpcClient | undefined
  /** How long a renewal waits for a leader. */
  readonly holdTimeout: Duration
  readonly clock: Clock
}

/** The delay between attempts and the timeout of each, in milliseconds. */
const timingMs = { retry: 200, attempt: 2000 }

/**
 * Forwards a session renewal to the current leader, which expires sessions. Rejects with STORE_NO_LEADER if there is no
 * leader within the hold timeout.
 */
export async function renewAtLeader(
  id: string,
  { isLeader, renewLocally, leaderAddress, client, holdTimeout, clock }: RenewalDeps,
): Promise<void> {
  const deadline = clock.monotonic() + holdTimeout
  for (;;) {
    if (isLeader()) {
      renewLocally(id)
      return
    }
    const address = leaderAddress()
    let cause: unknown
    try {
      if (address !== '' && client !== undefined) {
        await memberMethods.renewSession.call(client, address, { id }, { timeout: timingMs.attempt })
        return
      }
    } catch (error) {
      cause = error
    }
    if (clock.monotonic() >= deadline)
      throw new MusterError('STORE_NO_LEADER', 'No cluster leader', {
        cause,
        hint: 'the session was not renewed: the leader cannot be reached',
      })
    await pause(clock, timingMs.retry)
  }
}

// The code is sent to other agents, and earlier releases expect this spelling.
export const notLeaderError = (): MusterError => new MusterError('CLUSTER_NOT_STEWARD', 'this server is not the leader')
