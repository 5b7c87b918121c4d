/** How slow etcd is, and how many callers there are, is told by so many groups, unless they are older than `ms`. */
const remembered = { groups: 8, ms: 1000 } as const

/** The quickest round trip counts as longer by this factor with each group: a new leader may be farther away. */
const aging = 1.002

/** Time between small groups: so many times what a round trip takes beyond the quickest, and `maxMs` at most. */
const interval = { factor: 4, maxMs: 50 } as const

/** Fewer callers than `min` are not delayed, and a group of `max` is worth what it costs. */
const callers = { min: 3, max: 16 } as const

/** A group that etcd has answered. Times are monotonic milliseconds. */
export interface RoundTrip {
  readonly sentAt: number
  readonly answeredAt: number
  /** How many transactions waited or were under way at its end, its own among them. */
  readonly pending: number
}

/**
 * Spaces small groups out while etcd is overloaded. Callers that come one by one, such as agents that join, would each
 * get a group of their own, and each group costs every server a flush and a turn of its watch. Overload shows as round
 * trips above the quickest one, so a disk or a network that is evenly slow delays nobody.
 */
export class Pacing {
  #recent: readonly RoundTrip[] = []
  #quickestMs = Infinity
  #intervalMs = 0
  /** How many transactions are worth waiting for. */
  #expected = 0

  /** Learns from a group. */
  note(trip: RoundTrip): void {
    this.#recent = [...this.#recent, trip]
      .slice(-remembered.groups)
      .filter(({ answeredAt }) => trip.answeredAt - answeredAt <= remembered.ms)
    this.#quickestMs = Math.min(msOf(trip), this.#quickestMs * aging)
    // The median, since a single stall is no overload.
    const typicalMs = this.#recent.map(msOf).sort((a, b) => a - b)[(this.#recent.length - 1) >> 1] ?? 0
    this.#intervalMs = Math.min(interval.maxMs, interval.factor * Math.max(0, typicalMs - this.#quickestMs))
    const most = Math.max(...this.#recent.map(({ pending }) => pending))
    this.#expected = trip.pending > 1 && most >= callers.min ? Math.min(most, callers.max) : 0
  }

  /** Milliseconds from the start of the last group to that of one with `size` transactions. */
  intervalBefore(size: number): number {
    return size < this.#expected ? this.#intervalMs : 0
  }
}

const msOf = ({ sentAt, answeredAt }: RoundTrip): number => answeredAt - sentAt
