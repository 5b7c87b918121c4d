import { commandClock } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import { Deadline, deadlineMs } from './deadline.js'
import type { LockSession } from './session.js'
import type { DistributedLock } from './types.js'

export const unconfirmed = `The servers have not confirmed the lock for ${deadlineMs / 1000} s`

/** Waits for the first confirmation, since the session may have ended during the wait for the lock. */
export async function startDeadline(
  lock: DistributedLock,
  { renew, lost }: Pick<LockSession, 'renew' | 'lost'>,
): Promise<Deadline> {
  const read = async (signal: AbortSignal): Promise<boolean> => (await lock.isHeld('', signal)).held
  const deadline = new Deadline({ renew, read, clock: commandClock })
  lost.addEventListener('abort', () => {
    deadline.close()
  })
  if (await deadline.start()) return deadline
  throw new MusterError('LOCK_FAILED', lost.aborted ? 'the session ended before the program started' : unconfirmed, {
    hint: 'run "muster doctor" to check the agent and its servers',
  })
}
