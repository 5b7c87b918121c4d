import type { Clock, Timer } from '../../src/lib/async/clock.js'

/** A clock that only the test advances. Wall time starts at 1,000,000 s after the epoch, and monotonic time at 0. */
export class FakeClock implements Clock {
  #elapsed = 0
  #wallOffset = 1_000_000_000
  #lastTimerId = 0
  readonly #timers = new Map<number, { readonly at: number; readonly run: () => void }>()

  now(): number {
    return this.#wallOffset + this.#elapsed
  }
  monotonic(): number {
    return this.#elapsed
  }

  /** How many timers are waiting. */
  get pending(): number {
    return this.#timers.size
  }

  after(delay: number, run: () => void): Timer {
    const number = ++this.#lastTimerId
    this.#timers.set(number, { at: this.#elapsed + Math.max(0, delay), run })
    return {
      cancel: () => {
        this.#timers.delete(number)
      },
    }
  }

  /**
   * Advances the clock. Timers run in order, each at its due time, with an event loop turn after each so that the work
   * it started can proceed.
   */
  async advance(ms: number): Promise<void> {
    const end = this.#elapsed + ms
    await nextTick()
    for (let next = this.#next(end); next !== undefined; next = this.#next(end)) {
      this.#timers.delete(next.number)
      this.#elapsed = Math.max(this.#elapsed, next.at)
      next.run()
      await nextTick()
    }
    this.#elapsed = end
  }

  /** Sets the wall clock forward or back, as NTP or an operator does. No time passes. */
  jump(ms: number): void {
    this.#wallOffset += ms
  }

  /** Lets time pass without running a timer, as a blocked event loop does. */
  stall(ms: number): void {
    this.#elapsed += ms
  }

  #next(end: number): { number: number; at: number; run: () => void } | undefined {
    let best: { number: number; at: number; run: () => void } | undefined
    for (const [number, { at, run }] of this.#timers) {
      if (at <= end && (best === undefined || at < best.at)) best = { number, at, run }
    }
    return best
  }
}

const nextTick = (): Promise<void> =>
  new Promise(resolve => {
    setImmediate(resolve)
  })
