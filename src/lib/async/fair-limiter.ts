import { evictOldest } from '../data/evict-oldest.js'
import type { Clock } from './clock.js'
import type { RateLimit } from './token-bucket.js'

/** In ms: the time constant with which a caller's usage decays, and for how long a rejection is reported. */
const memoryMs = 10_000
/** The callers that were seen least recently are forgotten. */
const maxCallers = 4096

interface Usage {
  /** Admitted requests, decayed until `at`. */
  count: number
  at: number
}

/**
 * A token bucket that all callers share, and that rejects the heaviest caller first. The heaviest needs a token. The
 * others may overdraw the bucket, the further the less they have used, and the heaviest waits until that is repaid.
 */
export class FairLimiter {
  readonly #clock: Clock
  readonly #callers = new Map<string, Usage & { rejectedAt: number }>()
  readonly #heaviest: Usage = { count: 0, at: 0 }
  #limit: RateLimit | undefined
  #tokens = 0
  #updatedAt = 0

  constructor(clock: Clock, limit?: RateLimit) {
    this.#clock = clock
    this.limit = limit
  }

  get limit(): RateLimit | undefined {
    return this.#limit
  }

  /** A different limit starts with a full bucket. Undefined means no limit, and a rate of 0 admits nothing. */
  set limit(limit: RateLimit | undefined) {
    if (limit?.rate === this.#limit?.rate && limit?.burst === this.#limit?.burst) return
    this.#limit = limit
    this.#tokens = limit?.burst ?? 0
    this.#callers.clear()
    this.#heaviest.count = 0
  }

  /** Admits a request and returns 0, or returns the milliseconds until the caller may send one. */
  take(caller: string): number {
    if (this.#limit === undefined) return 0
    const { rate, burst } = this.#limit
    const now = this.#clock.monotonic()
    this.#tokens = Math.min(burst, this.#tokens + ((now - this.#updatedAt) * rate) / 1000)
    this.#updatedAt = now
    const usage = this.#callers.get(caller) ?? { count: 0, at: now, rejectedAt: -Infinity }
    this.#callers.delete(caller)
    evictOldest(this.#callers.set(caller, usage), maxCallers)
    const own = decay(usage, now)
    const heaviest = decay(this.#heaviest, now)
    const overdraft = own < heaviest ? Math.max(burst, rate) * (1 - own / heaviest) : 0
    const missing = 1 - this.#tokens - overdraft
    // Tolerate early timers and rounding, which would otherwise cause another wait.
    if (rate === 0 || missing > 1e-6) {
      usage.rejectedAt = now
      return rate === 0 ? Infinity : Math.ceil((missing * 1000) / rate)
    }
    this.#tokens--
    this.#heaviest.count = Math.max(heaviest, ++usage.count)
    return 0
  }

  /** The callers that were rejected recently, the heaviest first. */
  rejected(): readonly string[] {
    const now = this.#clock.monotonic()
    return [...this.#callers]
      .filter(([, { rejectedAt }]) => now - rejectedAt < memoryMs)
      .sort(([, a], [, b]) => decay(b, now) - decay(a, now))
      .map(([caller]) => caller)
  }
}

function decay(usage: Usage, now: number): number {
  usage.count *= Math.exp((usage.at - now) / memoryMs)
  usage.at = now
  return usage.count
}
