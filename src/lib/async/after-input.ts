import type { Clock, Timer } from './clock.js'

/**
 * Like {@link Clock.after}, for a timeout: input that has arrived in time is read first. After a stall of the process,
 * Node.js runs the timers that are due before it reads any socket.
 */
export function afterInput(clock: Clock, delay: number, run: () => void): Timer {
  let immediate: NodeJS.Immediate | undefined
  const timer = clock.after(delay, () => {
    immediate = setImmediate(run)
  })
  return {
    cancel: () => {
      timer.cancel()
      clearImmediate(immediate)
    },
  }
}
