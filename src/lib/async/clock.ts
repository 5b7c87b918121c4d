/** The longest delay of a Node.js timer, 24.8 days. A longer one would fire at once. */
export const maxTimerMs = 2 ** 31 - 1

/** Limits a delay to what a Node.js timer supports. Use it for every delay that a user can set. */
export const timerDelay = (ms: number): number => Math.min(Math.max(ms, 0), maxTimerMs)

/** A running timer; `cancel` is safe to call more than once and after it fired. */
export interface Timer {
  cancel(): void
}

/**
 * Injectable time source, so that tests can control time. `now` is Unix time in ms, for display and persistence.
 * `monotonic` is in ms and never goes back, for measuring. Timers do not keep the process alive, except those of
 * {@link commandClock}.
 */
export interface Clock {
  now(): number
  monotonic(): number
  after(delay: number, run: () => void): Timer
}

/** The system clock. Delays are capped at {@link maxTimerMs}. */
export const systemClock: Clock = machineClock(timer => {
  timer.unref()
})

/**
 * The system clock for CLI commands. Its timers keep the process alive, because nothing else does while a command
 * waits.
 */
export const commandClock: Clock = machineClock(() => undefined)

function machineClock(onTimerCreated: (timer: NodeJS.Timeout) => void): Clock {
  return {
    now: () => Date.now(),
    monotonic: () => performance.now(),
    after: (delay, run) => {
      const timer = setTimeout(run, timerDelay(delay))
      onTimerCreated(timer)
      return {
        cancel: () => {
          clearTimeout(timer)
        },
      }
    },
  }
}
