import { commandClock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { MusterError } from '../../lib/errors.js'
import { drainLockKey } from '../../model/lock-keys.js'
import type { ApiClient } from '../api/client.js'
import { putKey } from '../lock/keys.js'
import { createSession } from '../lock/session.js'
import { responseDeadline } from '../lock/types.js'

/** The shortest TTL that servers accept by default. A lock delay would only prolong the wait for a killed drain. */
const times = { ttlSeconds: 10, lockDelayMs: 1 }
const retryMs = { first: 50, max: 1000 }
const lockIsTaken = `another drain holds the lock ${drainLockKey}; after a killed drain, it is free within twice session_ttl_min, by default 20 seconds`

/** Resolves to whether the lock is still held, and then extends it by its TTL. */
export type ConfirmLock = () => Promise<boolean>

interface LockWait {
  /** Monotonic. */
  readonly deadline: number
  /** Called at each attempt once the lock has been taken for longer than a drain usually needs it. */
  readonly onLongWait: (obstacle: string) => void
}

/**
 * Runs `work` while no other drain does.
 * @throws MusterError CLI_ANSWER (503) if the lock is still taken at the deadline
 */
export async function withDrainLock<Result>(
  client: ApiClient,
  { deadline, onLongWait }: LockWait,
  work: (confirm: ConfirmLock) => Promise<Result>,
): Promise<Result> {
  const session = await createSession(client, 'muster maint', 'delete', responseDeadline(), times)
  try {
    const acquire = () => putKey(client, drainLockKey, { acquire: session.id })
    for (let delay = retryMs.first; !(await acquire()); delay = Math.min(2 * delay, retryMs.max)) {
      if (commandClock.monotonic() >= deadline) throw new MusterError('CLI_ANSWER', lockIsTaken, { status: 503 })
      if (delay === retryMs.max) onLongWait(lockIsTaken)
      await pause(commandClock, delay * (0.5 + Math.random()))
    }
    return await work(() => session.renew(responseDeadline()))
  } finally {
    // If this fails, the session expires.
    await session.close().catch(() => undefined)
  }
}
