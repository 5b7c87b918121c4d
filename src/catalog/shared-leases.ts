import type { Clock } from '../lib/async/clock.js'
import { milliseconds, type Duration } from '../lib/time/duration.js'
import type { Lease, Store } from '../store/index.js'

/** TTLs up to this are exact, so their leases are not shared. */
const minSharedTtl = milliseconds(60_000)
/** A lease is shared for this fraction of its TTL, up to `maxWindow`. */
const windowShare = 1 / 60
const maxWindow = milliseconds(10_000)

interface Shared {
  readonly lease: Promise<Lease>
  /** Monotonic time until which new callers get this lease. */
  readonly until: number
}

/**
 * Leases for expiring keys. Callers that request the same long TTL within a few seconds share one lease, which is
 * extended by that window. Granting a lease is slower than writing a key, and the cluster keeps each lease in memory
 * until it expires.
 */
export class SharedLeases {
  readonly #clock: Clock
  readonly #shared = new Map<Duration, Shared>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Whether leases with this TTL are shared. A shared lease must not be revoked. */
  shares(ttl: Duration): boolean {
    return ttl > minSharedTtl
  }

  /** Stops sharing the lease for this TTL. It may have expired, for example while the machine was suspended. */
  forget(ttl: Duration): void {
    this.#shared.delete(ttl)
  }

  /** Returns a lease that lasts at least `ttl` from now. Rejects if the store does. */
  async get(store: Store, ttl: Duration): Promise<Lease> {
    if (!this.shares(ttl)) return store.lease(ttl)
    const now = this.#clock.monotonic()
    const known = this.#shared.get(ttl)
    if (known !== undefined && now < known.until) return known.lease
    const window = Math.min(ttl * windowShare, maxWindow)
    const lease = store.lease(milliseconds(ttl + window))
    this.#shared.set(ttl, { lease, until: now + window })
    // Do not share a lease that could not be granted.
    lease.catch(() => {
      if (this.#shared.get(ttl)?.lease === lease) this.#shared.delete(ttl)
    })
    return lease
  }
}
