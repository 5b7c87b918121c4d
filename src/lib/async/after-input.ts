import type { Clock, Timer } from './clock.js'

/** A timer that is this many milliseconds late shows that the process is stalled or short of CPU. */
const lateMs = 250
/** Enough turns of the event loop to connect with TLS and get a response. */
const maxExtraTurns = 5

/**
 * Like {@link Clock.after}, for a timeout that must not blame the other side for this process's own delay. Node.js runs
 * the timers that are due before it reads any socket, so this lets it read first, and a few more times while it lags.
 */
export function afterInput(clock: Clock, delay: number, run: () => void): Timer {
  let immediate: NodeJS.Immediate | undefined
  let timer: Timer
  const wait = (ms: number, extraTurns: number): void => {
    const dueAt = clock.monotonic() + ms
    timer = clock.after(ms, () => {
      if (extraTurns > 0 && clock.monotonic() - dueAt >= lateMs) wait(1, extraTurns - 1)
      else immediate = setImmediate(run)
    })
  }
  wait(delay, maxExtraTurns)
  return {
    cancel: () => {
      timer.cancel()
      clearImmediate(immediate)
    },
  }
}
