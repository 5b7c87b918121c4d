/** Latency and caller count are estimated from this many recent batches, none older than `ms`. */
const sampleWindow = { groups: 8, ms: 1000 } as const

/** The minimum round trip time grows by this factor per batch, since a new leader may be farther away. */
const aging = 1.002

/** The interval between small batches is `factor` times the excess over the minimum round trip time, up to `maxMs`. */
const interval = { factor: 4, maxMs: 50 } as const

/** Fewer than `min` callers are never delayed, and a batch of `max` is always worth sending. */
const callers = { min: 3, max: 16 } as const

/** A completed batch. Times are monotonic milliseconds. */
export interface RoundTrip {
  readonly sentAt: number
  readonly answeredAt: number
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
  #quickestMs = Infinity
  #intervalMs = 0
  /** The batch size worth waiting for. */
  #expected = 0

  note(trip: RoundTrip): void {
    this.#recent = [...this.#recent, trip]
      .slice(-sampleWindow.groups)
      .filter(({ answeredAt }) => trip.answeredAt - answeredAt <= sampleWindow.ms)
    this.#quickestMs = Math.min(msOf(trip), this.#quickestMs * aging)
    // Use the median, since a single stall is not overload.
    const typicalMs = this.#recent.map(msOf).sort((a, b) => a - b)[(this.#recent.length - 1) >> 1] ?? 0
    this.#intervalMs = Math.min(interval.maxMs, interval.factor * Math.max(0, typicalMs - this.#quickestMs))
    const most = Math.max(...this.#recent.map(({ pending }) => pending))
    this.#expected = trip.pending > 1 && most >= callers.min ? Math.min(most, callers.max) : 0
  }

  /** Minimum milliseconds between the start of the last batch and that of one with `size` transactions. */
  intervalBefore(size: number): number {
    return size < this.#expected ? this.#intervalMs : 0
  }
}

const msOf = ({ sentAt, answeredAt }: RoundTrip): number => answeredAt - sentAt
