import type { Clock, Timer } from '../../../../lib/async/clock.js'
import { Pacing } from './pacing.js'

/** The fraction of expected callers to wait for, since some do other work first. */
const minExpectedShare = 0.9

/** Stop waiting after this many milliseconds without a new caller. */
const quietMs = 1

/** Maximum wait for returning callers after a response, in milliseconds. */
const maxHoldMs = 4

/** Minimum ratio of queued to in-flight transactions for sending a concurrent batch. */
const minBatchShare = 0.75

/**
 * Delays a batch while more transactions are expected, since etcd takes nearly as long for a few as for many. Callers
 * from one batch usually send their next transaction within a millisecond or two, so it pays to batch them again. Under
 * overload it pays to wait for others too ({@link Pacing}). A single caller, or one that finds the store idle, is not
 * delayed.
 */
export class BatchDelay {
  readonly #clock: Clock
  readonly #onReady: () => void
  readonly #pacing = new Pacing()
  #expected = 0
  #answeredAt = -Infinity
  #arrivedAt = -Infinity
  #sentAt = -Infinity
  #alarm: { readonly at: number; readonly timer: Timer } | undefined
  #closed = false

  /** @param over called when delayed transactions may be sent */
  constructor(clock: Clock, over: () => void) {
    this.#clock = clock
    this.#onReady = over
  }

  came(): void {
    this.#arrivedAt = this.#clock.monotonic()
  }

  /**
   * Records that a batch was sent.
   * @returns a function to call on etcd's response, with the number of queued and in-flight transactions
   */
  sent(): (pending: number) => void {
    const sentAt = this.#clock.monotonic()
    this.#sentAt = sentAt
    return pending => {
      this.#pacing.note({ sentAt, answeredAt: this.#clock.monotonic(), pending })
    }
  }

  /** Records that `count` transactions completed while `waiting` were queued. The next batch expects their sum. */
  answered(count: number, waiting: number): void {
    this.#expected = count + waiting
    this.#answeredAt = this.#clock.monotonic()
    this.#arrivedAt = this.#answeredAt
  }

  /**
   * Whether to delay the queued transactions. Check again when `over` is called, a transaction arrives or a batch
   * completes.
   */
  holds(waiting: number, underWay = 0): boolean {
    if (this.#closed) return false
    if (waiting < minBatchShare * underWay) return true
    const expectsMore = underWay === 0 && waiting < minExpectedShare * this.#expected
    const until = Math.max(
      expectsMore ? Math.min(this.#answeredAt + maxHoldMs, this.#arrivedAt + quietMs) : -Infinity,
      this.#sentAt + this.#pacing.intervalBefore(waiting),
    )
    if (this.#clock.monotonic() >= until) return false
    this.#wakeBy(until)
    return true
  }

  /** Stops delaying transactions. */
  close(): void {
    this.#closed = true
    this.#alarm?.timer.cancel()
  }

  #wakeBy(at: number): void {
    if (this.#alarm !== undefined && this.#alarm.at <= at) return
    this.#alarm?.timer.cancel()
    const timer = this.#clock.after(Math.max(0, at - this.#clock.monotonic()), () => {
      this.#alarm = undefined
      this.#onReady()
    })
    this.#alarm = { at, timer }
  }
}
