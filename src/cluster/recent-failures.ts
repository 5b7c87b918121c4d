import type { Clock } from '../lib/async/clock.js'
import { evictOldest } from '../lib/data/evict-oldest.js'
import type { JoinFailure } from './join-failure.js'

const maxFailures = 64

/**
 * The last failure of each operation that is retried. A failure expires unless it recurs, since its cause may be gone.
 */
export class RecentFailures {
  readonly #clock: Clock
  readonly #ttlMs: number
  readonly #entries = new Map<string, { readonly failure: JoinFailure; readonly at: number }>()

  constructor(clock: Clock, ttlMs: number) {
    this.#clock = clock
    this.#ttlMs = ttlMs
  }

  /** @param failure undefined after a success */
  set(key: string, failure: JoinFailure | undefined): void {
    this.#entries.delete(key)
    if (failure === undefined) return
    this.#entries.set(key, { failure, at: this.#clock.monotonic() })
    evictOldest(this.#entries, maxFailures)
  }

  list(): readonly JoinFailure[] {
    const now = this.#clock.monotonic()
    return [...this.#entries.values()].filter(({ at }) => now - at < this.#ttlMs).map(({ failure }) => failure)
  }
}
