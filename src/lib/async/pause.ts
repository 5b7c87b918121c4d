import type { Clock } from './clock.js'
import type { EndSignal } from './end-signal.js'

/** Sleeps for `ms`. Resolves early if `signal` aborts. */
export function pause(clock: Clock, ms: number, signal?: EndSignal): Promise<void> {
  return new Promise(resolve => {
    const end = (): void => {
      timer.cancel()
      signal?.removeEventListener('abort', end)
      resolve()
    }
    const timer = clock.after(ms, end)
    signal?.addEventListener('abort', end)
    if (signal?.aborted === true) end()
  })
}
