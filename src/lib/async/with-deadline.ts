import { timerDelay } from './clock.js'
import type { AbortSignalLike } from './light-signal.js'

/** Why an attempt was interrupted. */
export type Interruption = 'timeout' | 'aborted'

/**
 * A timeout passes in this many steps, and a step that fires late counts only once. A process that is stalled or short
 * of CPU thus gets enough turns of its event loop to connect and read, and does not blame the other side.
 */
const steps = 10

/**
 * Runs `start` and waits until it calls `done`, `timeout` ms pass, or `signal` aborts. Later calls to `done` are
 * ignored. `start` returns a cleanup function, which is called exactly once in every case.
 */
export function withDeadline<T>(
  signal: AbortSignalLike,
  timeout: number,
  start: (done: (value: T) => void) => () => void,
): Promise<T | Interruption> {
  return new Promise(resolve => {
    let release: (() => void) | undefined
    let finished = false
    const finish = (value: T | Interruption): void => {
      if (finished) return
      finished = true
      clearInterval(timer)
      signal.removeEventListener('abort', onAbort)
      release?.()
      resolve(value)
    }
    const onAbort = (): void => {
      finish('aborted')
    }
    let remainingSteps = steps
    const onStep = (): void => {
      if (--remainingSteps === 0) finish('timeout')
    }
    const timer = setInterval(onStep, timerDelay(Math.ceil(timeout / steps)))
    signal.addEventListener('abort', onAbort)
    if (signal.aborted) {
      finish('aborted')
      return
    }
    const cleanup = start(finish)
    // `start` may call `done` before it returns.
    if (finished) cleanup()
    else release = cleanup
  })
}
