import type { Clock, Timer } from '../../common/clock.js'
import { Pacing } from './pacing.js'

/** Share of those expected whose coming is enough: some callers have other things to do first. */
const enough = 0.9

/** Milliseconds without a new caller after which the wait ends. */
const quietMs = 1

/** Milliseconds after an answer after which the wait for its callers ends in any case. */
const maxHoldMs = 4

/** How many must wait before they are sent beside what is under way, as a share of those. */
const minGroupShare = 0.75

/**
 * Delays a group while more transactions are expected: etcd takes nearly as long for a few as for many. Callers that
 * were answered together mostly send their next transaction within a millisecond or two, so it pays to group them
 * again; under overload it pays to wait for others too ({@link Pacing}). A lone caller, or one that finds the store
 * idle, is not delayed.
 */
export class Gathering {
  readonly #clock: Clock
  readonly #over: () => void
  readonly #pacing = new Pacing()
  #expected = 0
  #answeredAt = -Infinity
  #cameAt = -Infinity
  #sentAt = -Infinity
  #alarm: { readonly at: number; readonly timer: Timer } | undefined
  #closed = false

  /** @param over called when delayed transactions may be sent */
  constructor(clock: Clock, over: () => void) {
    this.#clock = clock
    this.#over = over
  }

  /** Notes a new transaction. */
  came(): void {
    this.#cameAt = this.#clock.monotonic()
  }

  /**
   * Notes that a group sets out.
   * @returns what to call when etcd has answered it, with the number of transactions that wait or are under way then
   */
  sent(): (pending: number) => void {
    const sentAt = this.#clock.monotonic()
    this.#sentAt = sentAt
    return pending => {
      this.#pacing.note({ sentAt, answeredAt: this.#clock.monotonic(), pending })
    }
  }

  /**
   * Notes that `count` transactions were answered while `waiting` others waited: the next ones of all are expected.
   */
  answered(count: number, waiting: number): void {
    this.#expected = count + waiting
    this.#answeredAt = this.#clock.monotonic()
    this.#cameAt = this.#answeredAt
  }

  /**
   * Whether the waiting transactions should be delayed. Ask again when `over` is called, when another one comes, and
   * when some of those under way are answered.
   */
  holds(waiting: number, underWay = 0): boolean {
    if (this.#closed) return false
    if (waiting < minGroupShare * underWay) return true
    const expectsMore = underWay === 0 && waiting < enough * this.#expected
    const until = Math.max(
      expectsMore ? Math.min(this.#answeredAt + maxHoldMs, this.#cameAt + quietMs) : -Infinity,
      this.#sentAt + this.#pacing.intervalBefore(waiting),
    )
    if (this.#clock.monotonic() >= until) return false
    this.#wakeBy(until)
    return true
  }

  /** No caller is held back any more. */
  close(): void {
    this.#closed = true
    this.#alarm?.timer.cancel()
  }

  #wakeBy(at: number): void {
    if (this.#alarm !== undefined && this.#alarm.at <= at) return
    this.#alarm?.timer.cancel()
    const timer = this.#clock.after(Math.max(0, at - this.#clock.monotonic()), () => {
      this.#alarm = undefined
      this.#over()
    })
    this.#alarm = { at, timer }
  }
}
