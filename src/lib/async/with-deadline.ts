import type { EndSignal } from './end-signal.js'

/** Why an attempt was interrupted. */
export type Interruption = 'timeout' | 'aborted'

/**
 * Runs `start` and waits until it calls `done`, `timeout` ms pass, or `signal` aborts. Later calls to `done` are
 * ignored. `start` returns a cleanup function, which is called exactly once in every case.
 */
export function withDeadline<T>(
  signal: EndSignal,
  timeout: number,
  begin: (done: (value: T) => void) => () => void,
): Promise<T | Interruption> {
  return new Promise(resolve => {
    let release: (() => void) | undefined
    let ended = false
    const end = (value: T | Interruption): void => {
      if (ended) return
      ended = true
      clearTimeout(timer)
      signal.removeEventListener('abort', onAbort)
      release?.()
      resolve(value)
    }
    const onAbort = (): void => {
      end('aborted')
    }
    const timer = setTimeout(() => {
      end('timeout')
    }, timeout)
    signal.addEventListener('abort', onAbort)
    if (signal.aborted) {
      end('aborted')
      return
    }
    const begun = begin(end)
    // `start` may call `done` before it returns.
    if (ended) begun()
    else release = begun
  })
}
