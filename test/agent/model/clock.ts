import type { Clock, Timer } from '../../../src/lib/async/clock.js'

/** A fake clock that runs one timer at a time, so that the test can look at the agent after each. */
export class SteppedClock implements Clock {
  #elapsed = 0
  readonly #timers = new Set<{ readonly at: number; readonly run: () => void }>()

  /** Later than any real time, so that the real `ctime` of a file decides nothing. */
  now(): number {
    return Date.UTC(2100, 0) + this.#elapsed
  }
  monotonic(): number {
    return this.#elapsed
  }

  after(delay: number, run: () => void): Timer {
    const timer = { at: this.#elapsed + Math.max(0, Math.ceil(delay)), run }
    this.#timers.add(timer)
    return { cancel: () => void this.#timers.delete(timer) }
  }

  /** Runs the next timer that is due by `end`. If there is none, advances to `end` and returns false. */
  runNext(end: number): boolean {
    let next
    for (const timer of this.#timers) if (timer.at <= end && timer.at < (next?.at ?? Infinity)) next = timer
    this.#elapsed = next?.at ?? end
    if (next === undefined) return false
    this.#timers.delete(next)
    next.run()
    return true
  }
}
