import type { Clock, Timer } from '../../../../lib/async/clock.js'

/*
 * Decides when to send the next batch of transactions to etcd. A "caller" is code that commits a transaction and waits
 * for the result.
 */

/** Latency and caller count are estimated from this many recent batches, none older than `ms`. */
const sampleWindow = { batches: 8, ms: 1000 } as const

/** The minimum round trip time grows by this factor per batch, since a new leader may be farther away. */
const minRoundTripGrowth = 1.002

/** The interval between small batches is `factor` times the excess over the minimum round trip time, up to `maxMs`. */
const pacingInterval = { factor: 4, maxMs: 50 } as const

/** Pacing applies only from `min` concurrent callers, and never delays a batch of `max` transactions. */
const callerLimits = { min: 3, max: 16 } as const

/** A completed batch. Times are monotonic milliseconds. */
interface RoundTrip {
  readonly sentAt: number
  readonly completedAt: number
  /** Transactions queued or in flight when it completed, including its own. */
  readonly pending: number
}

/**
 * Spaces out small batches while etcd is overloaded. Callers that arrive one by one, such as joining agents, would each
 * get their own batch, and each batch costs every server a flush and a watch event. Overload is detected as round trips
 * above the minimum, so a uniformly slow disk or network causes no delay.
 */
export class Pacing {
  #recent: readonly RoundTrip[] = []
  #minRoundTripMs = Infinity
  #intervalMs = 0
  #targetBatchSize = 0

  record(trip: RoundTrip): void {
    this.#recent = [...this.#recent, trip]
      .slice(-sampleWindow.batches)
      .filter(({ completedAt }) => trip.completedAt - completedAt <= sampleWindow.ms)
    this.#minRoundTripMs = Math.min(roundTripMs(trip), this.#minRoundTripMs * minRoundTripGrowth)
    // Use the median, since a single stall is not overload.
    const medianMs = this.#recent.map(roundTripMs).sort((a, b) => a - b)[(this.#recent.length - 1) >> 1] ?? 0
    this.#intervalMs = Math.min(
      pacingInterval.maxMs,
      pacingInterval.factor * Math.max(0, medianMs - this.#minRoundTripMs),
    )
    const maxPending = Math.max(...this.#recent.map(({ pending }) => pending))
    this.#targetBatchSize =
      trip.pending > 1 && maxPending >= callerLimits.min ? Math.min(maxPending, callerLimits.max) : 0
  }

  /** Minimum milliseconds between the start of the last batch and that of one with `size` transactions. */
  intervalBefore(size: number): number {
    return size < this.#targetBatchSize ? this.#intervalMs : 0
  }
}

const roundTripMs = ({ sentAt, completedAt }: RoundTrip): number => completedAt - sentAt

/** The fraction of expected callers to wait for, since some do other work first. */
const minExpectedShare = 0.9

/** Stop waiting after this many milliseconds without a new caller. */
const quietMs = 1

/** Maximum wait for returning callers after a response, in milliseconds. */
const maxHoldMs = 4

/** Minimum ratio of queued to in-flight transactions for sending a concurrent batch. */
const minQueuedPerInFlight = 0.75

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
  #expectedCallers = 0
  #completedAt = -Infinity
  #lastActivityAt = -Infinity
  #sentAt = -Infinity
  #wakeUp: { readonly at: number; readonly timer: Timer } | undefined
  #closed = false

  /** @param onReady called when delayed transactions may be sent */
  constructor(clock: Clock, onReady: () => void) {
    this.#clock = clock
    this.#onReady = onReady
  }

  /** Records that a transaction was queued. */
  onSubmit(): void {
    this.#lastActivityAt = this.#clock.monotonic()
  }

  /**
   * Records that a batch was sent.
   * @returns a function to call on etcd's response, with the number of queued and in-flight transactions
   */
  onSend(): (pending: number) => void {
    const sentAt = this.#clock.monotonic()
    this.#sentAt = sentAt
    return pending => {
      this.#pacing.record({ sentAt, completedAt: this.#clock.monotonic(), pending })
    }
  }

  /**
   * Records that the callers of `count` transactions have their results while `queued` others were waiting. The next
   * batch expects their sum.
   */
  onComplete(count: number, queued: number): void {
    this.#expectedCallers = count + queued
    this.#completedAt = this.#clock.monotonic()
    this.#lastActivityAt = this.#completedAt
  }

  /**
   * Whether to delay the `queued` transactions while `inFlight` others await a response. Check again when `onReady` is
   * called, a transaction arrives or a batch completes. They wait if they are few compared with those in flight, if the
   * callers of the last batch should return soon, or if the pacing interval has not elapsed.
   */
  shouldWait(queued: number, inFlight = 0): boolean {
    if (this.#closed) return false
    if (queued < minQueuedPerInFlight * inFlight) return true
    const expectsMore = inFlight === 0 && queued < minExpectedShare * this.#expectedCallers
    const until = Math.max(
      expectsMore ? Math.min(this.#completedAt + maxHoldMs, this.#lastActivityAt + quietMs) : -Infinity,
      this.#sentAt + this.#pacing.intervalBefore(queued),
    )
    if (this.#clock.monotonic() >= until) return false
    this.#scheduleWakeUp(until)
    return true
  }

  /** Stops delaying transactions. */
  close(): void {
    this.#closed = true
    this.#wakeUp?.timer.cancel()
  }

  #scheduleWakeUp(at: number): void {
    if (this.#wakeUp !== undefined && this.#wakeUp.at <= at) return
    this.#wakeUp?.timer.cancel()
    const timer = this.#clock.after(Math.max(0, at - this.#clock.monotonic()), () => {
      this.#wakeUp = undefined
      this.#onReady()
    })
    this.#wakeUp = { at, timer }
  }
}
