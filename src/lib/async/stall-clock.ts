import type { Clock, Timer } from './clock.js'

const tickMs = 250
/** The part of a delay that is not counted as a stall, in ms. Input that arrives meanwhile is merely read late. */
const toleratedMs = 1000

/**
 * Measures how late this process runs its timers, because it is blocked, suspended or short of CPU. After a stall,
 * timeouts fire before waiting input is read, so they say nothing about the other side.
 */
export class StallClock {
  readonly #clock: Clock
  readonly #listeners = new Set<(lateMs: number) => void>()
  #timer: Timer | undefined
  #dueAt = Infinity
  #stalledMs = 0

  constructor(clock: Clock) {
    this.#clock = clock
    this.#schedule()
  }

  /** The total time for which the process has been stalled. */
  get stalledMs(): number {
    this.poll()
    return this.#stalledMs
  }

  /** Calls `listener` four times a second with the delay of the timer. Returns a function that unsubscribes it. */
  onTick(listener: (lateMs: number) => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** Notifies the listeners of a stall that has just ended. Other timers may fire before this clock's. */
  poll(): void {
    if (this.#clock.monotonic() - this.#dueAt >= tickMs) this.#tick()
  }

  close(): void {
    this.#timer?.cancel()
    this.#dueAt = Infinity
  }

  #schedule(): void {
    this.#timer?.cancel()
    this.#dueAt = this.#clock.monotonic() + tickMs
    this.#timer = this.#clock.after(tickMs, this.#tick)
  }

  readonly #tick = (): void => {
    const lateMs = Math.max(0, this.#clock.monotonic() - this.#dueAt)
    this.#stalledMs += Math.max(0, lateMs - toleratedMs)
    this.#schedule()
    for (const listener of this.#listeners) listener(lateMs)
  }
}
