import type { Clock } from '../../lib/async/clock.js'

const windowMs = 1000
/**
 * Requests per second that make a caller heavy while the agent is saturated: `any` by themselves, and `dominant` if
 * they are most of all requests, since each of them may be expensive.
 */
const heavyRate = { any: 200, dominant: 10 }
/** How long after another caller's request the heavy callers are throttled, in ms. */
const contentionMs = 5000
/** Windows after which a heavy caller is reported. */
const reportAfter = 2
/** One window in this many is not throttled. Otherwise the queue of a caller could outlast the load that caused it. */
const trialEvery = 30
/** Further callers in one window count as light. */
const maxCallers = 4096

export interface FloodDetectorDeps {
  readonly clock: Clock
  /** Whether the agent has been short of time since the last call. */
  readonly isSaturated: () => boolean
  /** The number of DNS queries so far. They compete for the same thread. */
  readonly dnsQueries: () => number
}

export interface Flood {
  readonly caller: string
  /** Requests per second. */
  readonly rate: number
  /** Unix milliseconds. */
  readonly since: number
}

/** Counts the requests of each caller, and finds those that send enough to delay the others. */
export class FloodDetector {
  readonly #deps: FloodDetectorDeps
  #counts = new Map<string, { count: number }>()
  #heavy = new Map<string, Flood & { readonly windows: number }>()
  #startedAt: number
  #dnsQueries = 0
  #contendedUntil = -Infinity

  constructor(deps: FloodDetectorDeps) {
    this.#deps = deps
    this.#startedAt = deps.clock.monotonic()
  }

  /** Counts a request, and returns whether to throttle it: its caller is heavy, and others are using the agent too. */
  count(caller: string): boolean {
    const now = this.#advance()
    const known = this.#counts.get(caller)
    if (known !== undefined) known.count++
    else if (this.#counts.size < maxCallers) this.#counts.set(caller, { count: 1 })
    if (this.#heavy.size === 0) return false
    const heavy = this.#heavy.get(caller)
    if (heavy !== undefined) return now < this.#contendedUntil && heavy.windows % trialEvery !== 0
    this.#contendedUntil = now + contentionMs
    return false
  }

  /**
   * The callers that have been heavy for a while, the heaviest first.
   * @param hasBacklog whether throttled requests are piling up. If not, a few requests may be all that the agent gets
   * while something else saturates it.
   */
  floods(hasBacklog: boolean): readonly Flood[] {
    this.#advance()
    return [...this.#heavy.values()]
      .filter(({ windows, rate }) => windows >= reportAfter && (hasBacklog || rate >= heavyRate.any))
      .sort((a, b) => b.rate - a.rate)
  }

  /** Starts a new window if one is due, and returns the time. */
  #advance(): number {
    const { clock, isSaturated, dnsQueries } = this.#deps
    const now = clock.monotonic()
    const elapsedMs = now - this.#startedAt
    if (elapsedMs < windowMs) return now
    const counts = isSaturated() ? [...this.#counts] : []
    const total = counts.reduce((sum, [, { count }]) => sum + count, 0)
    const before = this.#heavy
    this.#heavy = new Map()
    for (const [caller, { count }] of counts) {
      const rate = Math.round((1000 * count) / elapsedMs)
      const { since = clock.now(), windows = 0 } = before.get(caller) ?? {}
      if (rate >= (windows > 0 || count > total / 2 ? heavyRate.dominant : heavyRate.any))
        this.#heavy.set(caller, { caller, rate, since, windows: windows + 1 })
    }
    if (before.size > 0 && dnsQueries() > this.#dnsQueries) this.#contendedUntil = now + contentionMs
    this.#dnsQueries = dnsQueries()
    this.#counts = new Map()
    this.#startedAt = now
    return now
  }
}
