/** A signal with a timeout. `release` clears the timer and removes the listener. */
export interface LimitedSignal {
  readonly signal: AbortSignal
  readonly release: () => void
}

/**
 * Returns a signal that aborts with `signal` or after `ms`. Avoids AbortSignal.any with AbortSignal.timeout: in Node.js
 * 20 such a timeout can be garbage collected while it has no listeners, and then never fires.
 */
export function limitedSignal(signal: AbortSignal, ms: number): LimitedSignal {
  const controller = new AbortController()
  const abort = (): void => {
    controller.abort()
  }
  const timer = setTimeout(abort, ms)
  signal.addEventListener('abort', abort)
  if (signal.aborted) abort()
  return {
    signal: controller.signal,
    release: () => {
      clearTimeout(timer)
      signal.removeEventListener('abort', abort)
    },
  }
}
