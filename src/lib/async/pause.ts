import type { Clock } from './clock.js'
import type { AbortSignalLike } from './light-signal.js'

/** Sleeps for `ms`. Resolves early if `signal` aborts. */
export function pause(clock: Clock, ms: number, signal?: AbortSignalLike): Promise<void> {
  return new Promise(resolve => {
    const finish = (): void => {
      timer.cancel()
      signal?.removeEventListener('abort', finish)
      resolve()
    }
    const timer = clock.after(ms, finish)
    signal?.addEventListener('abort', finish)
    if (signal?.aborted === true) finish()
  })
}
