import type { Clock } from '../../../lib/async/clock.js'
import { TokenBucket } from '../../../lib/async/token-bucket.js'
import { evictOldest } from '../../../lib/data/evict-oldest.js'

/** The views that are created at their first read: a burst, and then this many per second. */
const firstReads = { burst: 256, rate: 0.25 }
const maxRemembered = 4096

/**
 * Decides whether a read that does not block is worth a new view. A program that reads thousands of names once each
 * would fill the cache with views that it never uses, so beyond a limit only the second read creates a view.
 */
export class FirstReads {
  readonly #clock: Clock
  readonly #bucket: TokenBucket
  readonly #forwarded = new Set<string>()

  constructor(clock: Clock) {
    this.#clock = clock
    this.#bucket = new TokenBucket(firstReads, clock.monotonic())
  }

  admits(key: string): boolean {
    if (this.#forwarded.delete(key) || this.#bucket.take(this.#clock.monotonic()) === 0) return true
    evictOldest(this.#forwarded.add(key), maxRemembered)
    return false
  }
}
