import type { Clock, Timer } from '../lib/async/clock.js'
import type { Duration } from '../lib/time/duration.js'
import { invalid, leaseLost } from './errors.js'
import type { Lease, LeaseId } from './store.js'

/** Milliseconds before retrying a failed deletion of an expired lease's keys, such as on a full disk. */
const retryDelay = 1000

interface Held {
  readonly ttl: Duration
  readonly keys: Set<string>
  deadline: number
  timer: Timer
}

/**
 * Tracks the deadlines and attached keys of an embedded store's leases, in memory only. The store reports which keys
 * are attached. `deleteLease` must delete a lease's keys in one commit and then call {@link forget}. A frequently
 * renewed lease costs one timer per TTL, not one per keep-alive.
 */
export class Leases {
  readonly #held = new Map<LeaseId, Held>()
  readonly #clock: Clock
  readonly #newId: () => string
  readonly #end: (lease: LeaseId) => Promise<unknown>
  #closed = false

  constructor(deps: {
    readonly clock: Clock
    readonly newId: () => string
    readonly end: (lease: LeaseId) => Promise<unknown>
  }) {
    this.#clock = deps.clock
    this.#newId = deps.newId
    this.#end = deps.end
  }

  /**
   * Creates a lease that expires after `ttl`.
   * @throws MusterError STORE_INVALID unless the TTL is positive
   */
  grant(ttl: Duration): Lease {
    if (!(ttl > 0)) throw invalid(`a lease's ttl must be above 0, not ${ttl}ms`)
    const id = this.#newId() as LeaseId
    this.resume(id, ttl)
    return this.handle(id, ttl)
  }

  /** Returns a handle for a lease. Any caller that knows the ID may use it. */
  handle(id: LeaseId, ttl: Duration): Lease {
    return {
      id,
      ttl,
      keepAlive: () => (this.#keepAlive(id) ? Promise.resolve() : Promise.reject(leaseLost(id))),
      revoke: async () => {
        if (this.#held.has(id)) await this.#end(id)
      },
    }
  }

  /** Starts the TTL of an existing lease, such as one read from disk at open. */
  resume(id: LeaseId, ttl: Duration): void {
    if (this.#held.has(id)) return
    const deadline = this.#clock.monotonic() + ttl
    this.#held.set(id, { ttl, deadline, keys: new Set(), timer: this.#arm(id, ttl) })
  }

  lives(id: LeaseId): boolean {
    return this.#held.has(id)
  }

  /** Returns the original TTL of a live lease. */
  ttl(id: LeaseId): Duration | undefined {
    return this.#held.get(id)?.ttl
  }

  keys(id: LeaseId): Iterable<string> {
    return this.#held.get(id)?.keys ?? []
  }

  /** Moves a key between leases; undefined means no lease. */
  move(key: string, from: LeaseId | undefined, to: LeaseId | undefined): void {
    if (from === to) return
    if (from !== undefined) this.#held.get(from)?.keys.delete(key)
    if (to !== undefined) this.#held.get(to)?.keys.add(key)
  }

  /** Forgets a lease whose keys have been deleted. */
  ended(id: LeaseId): void {
    this.#held.get(id)?.timer.cancel()
    this.#held.delete(id)
  }

  /** Stops all timers, so no more leases expire. */
  close(): void {
    this.#closed = true
    for (const { timer } of this.#held.values()) timer.cancel()
  }

  #keepAlive(id: LeaseId): boolean {
    const held = this.#held.get(id)
    if (held === undefined || this.#closed || held.deadline <= this.#clock.monotonic()) return false
    held.deadline = this.#clock.monotonic() + held.ttl
    return true
  }

  #arm(id: LeaseId, delay: number): Timer {
    return this.#clock.after(delay, () => {
      void this.#due(id)
    })
  }

  async #due(id: LeaseId): Promise<void> {
    const held = this.#held.get(id)
    if (held === undefined || this.#closed) return
    const left = held.deadline - this.#clock.monotonic()
    if (left > 0) {
      held.timer = this.#arm(id, left)
      return
    }
    try {
      await this.#end(id)
    } catch {
      // The lease has expired, but its keys could not be deleted. Try again until the disk accepts writes.
      held.timer = this.#arm(id, retryDelay)
    }
  }
}
