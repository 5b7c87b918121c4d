import { setTimeout as sleep } from 'node:timers/promises'

/** Maximum retry delay, in milliseconds. */
const maxDelayMs = 5000

export interface Background {
  /** Whether the process may exit while this work is waiting. */
  readonly isBackground?: boolean | undefined
}

/** Waits for `ms` milliseconds or until the signal aborts. */
export async function pause(ms: number, signal?: AbortSignal, { isBackground }: Background = {}): Promise<void> {
  if (ms > 0 && signal?.aborted !== true)
    await sleep(ms, undefined, { signal, ref: isBackground !== true }).catch(() => undefined)
}

/**
 * Returns the retry delay in milliseconds: exponential backoff, minus up to 50% jitter so that clients do not all retry
 * at once.
 */
export function backOff(failures: number, random: () => number = Math.random): number {
  return Math.min(maxDelayMs, 100 * 2 ** failures) * (1 - random() / 2)
}
