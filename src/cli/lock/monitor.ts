import { parseDuration } from '../../lib/time/duration.js'
import { MusterError } from '../../lib/errors.js'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { commandClock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { responseTimeout, blockingWait, type DistributedLock } from './types.js'
import { PollPacer } from '../../lib/async/poll-pacer.js'

/** All values are in milliseconds. */
export interface MonitorTimes {
  readonly retryDelay: number
  /** Timeout for a non-blocking query. */
  readonly requestTimeout: number
  /** Timeout for a blocking query. Servers add up to 1/16 of the wait time as jitter. */
  readonly blockingTimeout: number
}

const defaultTimes: MonitorTimes = {
  retryDelay: 1000,
  requestTimeout: responseTimeout,
  blockingTimeout: Math.ceil(((parseDuration(blockingWait) ?? 0) * 17) / 16) + responseTimeout,
}

/**
 * Monitors a held lock. Resolves with true if the lock is lost or cannot be confirmed after `retries` retries, and with
 * false if `signal` is aborted.
 */
export async function untilLost(
  lock: Pick<DistributedLock, 'isHeld'>,
  retries: number,
  signal: AbortSignal,
  times: MonitorTimes = defaultTimes,
): Promise<boolean> {
  let index = ''
  let failures = 0
  const pacer = new PollPacer(commandClock)
  while (!signal.aborted) {
    await pacer.next(index, signal)
    const timeout = index === '' ? times.requestTimeout : times.blockingTimeout
    try {
      const state = await withTimeout(signal, timeout, limited => lock.isHeld(index, limited))
      if (!state.held) return true
      index = state.index
      failures = 0
    } catch (error) {
      if (signal.aborted) return false
      if (!(error instanceof MusterError) || ++failures > retries) return true
      index = ''
      await pause(commandClock, times.retryDelay, signal)
    }
  }
  return false
}
