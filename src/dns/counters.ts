import type { Clock } from '../lib/async/clock.js'
import type { Counter, Distribution, Metrics } from '../lib/telemetry/index.js'

const names = ['queries', 'cacheHits', 'refused', 'malformed', 'truncated', 'failed', 'recursed', 'critical'] as const

type Name = (typeof names)[number]

/** The metrics that DNS uses. Without `distribution`, answers are counted but not timed. */
export type DnsMetrics = Pick<Metrics, 'counter'> & Partial<Pick<Metrics, 'distribution'>>

const flushIntervalMs = 1000

/**
 * DNS counters. They are plain numbers on the query path and are flushed to the metrics once a second, because updating
 * a metric would be a significant share of the cost of an answer.
 */
export class DnsCounters {
  readonly #clock: Clock
  queries = 0
  cacheHits = 0
  // eslint-disable-next-line muster/word-list -- the DNS response code
  refused = 0
  malformed = 0
  truncated = 0
  failed = 0
  recursed = 0
  critical = 0
  readonly #counters: Readonly<Record<Name, Counter>>
  readonly #duration: Distribution | undefined
  #queriesBefore = 0
  #cacheHitsBefore = 0
  #timer: { cancel(): void } | undefined

  constructor(metrics: DnsMetrics, clock: Clock) {
    this.#clock = clock
    this.#duration = metrics.distribution?.(
      'dns.answer_seconds',
      'Seconds that this process took to answer a DNS query',
      () => this.#cacheHitsBefore + this.cacheHits,
    )
    this.#counters = {
      queries: metrics.counter('dns.queries', 'DNS queries received over UDP and TCP'),
      cacheHits: metrics.counter('dns.cache_hits', 'Queries answered from the cache'),
      refused: metrics.counter('dns.refused', 'Queries refused: outside the zone, or of an unknown class'),
      malformed: metrics.counter('dns.malformed', 'Packets with a query header and a malformed body'),
      truncated: metrics.counter('dns.truncated', 'Truncated responses'),
      failed: metrics.counter('dns.failed', 'Queries answered SERVFAIL'),
      recursed: metrics.counter('dns.recursed', 'Queries forwarded to recursors'),
      critical: metrics.counter('dns.critical_answers', 'Answers with unhealthy instances, because of serve_critical'),
    }
  }

  get totalQueries(): number {
    return this.#queriesBefore + this.queries
  }

  start(): void {
    this.#timer = this.#clock.after(flushIntervalMs, () => {
      this.flush()
      this.start()
    })
  }

  /** Times an answer that was not cached. */
  timed(answer: () => Buffer | Promise<Buffer>): Buffer | Promise<Buffer> {
    const duration = this.#duration
    if (duration === undefined) return answer()
    const startedAt = this.#clock.monotonic()
    const record = (packet: Buffer): Buffer => {
      duration.observe((this.#clock.monotonic() - startedAt) / 1000)
      return packet
    }
    const result = answer()
    return result instanceof Promise ? result.then(record) : record(result)
  }

  flush(): void {
    this.#queriesBefore += this.queries
    this.#cacheHitsBefore += this.cacheHits
    for (const name of names) {
      if (this[name] > 0) this.#counters[name].add(this[name])
      this[name] = 0
    }
  }

  stop(): void {
    this.#timer?.cancel()
    this.flush()
  }
}
