import type { Clock, Timer } from '../lib/async/clock.js'
import type { Duration } from '../lib/time/duration.js'
import { invalidRequestError, leaseLost } from './errors.js'
import type { Lease, LeaseId } from './store.js'

/** Milliseconds before retrying a failed deletion of an expired lease's keys, such as on a full disk. */
const retryDelayMs = 1000

interface LeaseState {
  readonly ttl: Duration
  readonly keys: Set<string>
  deadline: number
  timer: Timer
}

/**
 * Tracks the deadlines and attached keys of the memory or LMDB store's leases, in memory only. The store reports which
 * keys are attached. `deleteLease` must delete a lease's keys in one commit and then call {@link forget}. A frequently
 * renewed lease costs one timer per TTL, not one per keep-alive.
 */
export class Leases {
  readonly #leases = new Map<LeaseId, LeaseState>()
  readonly #clock: Clock
  readonly #newId: () => string
  readonly #deleteLease: (lease: LeaseId) => Promise<unknown>
  #closed = false

  constructor(deps: {
    readonly clock: Clock
    readonly newId: () => string
    readonly deleteLease: (lease: LeaseId) => Promise<unknown>
  }) {
    this.#clock = deps.clock
    this.#newId = deps.newId
    this.#deleteLease = deps.deleteLease
  }

  /**
   * Creates a lease that expires after `ttl`.
   * @throws MusterError STORE_INVALID unless the TTL is positive
   */
  grant(ttl: Duration): Lease {
    if (!(ttl > 0)) throw invalidRequestError(`a lease's ttl must be above 0, not ${ttl}ms`)
    const id = this.#newId() as LeaseId
    this.resume(id, ttl)
    return this.handleFor(id, ttl)
  }

  /** Returns a handle for a lease. Any caller that knows the ID may use it. */
  handleFor(id: LeaseId, ttl: Duration): Lease {
    return {
      id,
      ttl,
      keepAlive: () => (this.#keepAlive(id) ? Promise.resolve() : Promise.reject(leaseLost(id))),
      revoke: async () => {
        if (this.#leases.has(id)) await this.#deleteLease(id)
      },
    }
  }

  /** Starts the TTL of an existing lease, such as one read from disk at open. */
  resume(id: LeaseId, ttl: Duration): void {
    if (this.#leases.has(id)) return
    const deadline = this.#clock.monotonic() + ttl
    this.#leases.set(id, { ttl, deadline, keys: new Set(), timer: this.#startTimer(id, ttl) })
  }

  isAlive(id: LeaseId): boolean {
    return this.#leases.has(id)
  }

  /** Returns the original TTL of a live lease. */
  ttl(id: LeaseId): Duration | undefined {
    return this.#leases.get(id)?.ttl
  }

  keys(id: LeaseId): Iterable<string> {
    return this.#leases.get(id)?.keys ?? []
  }

  /** Moves a key between leases; undefined means no lease. */
  moveKey(key: string, from: LeaseId | undefined, to: LeaseId | undefined): void {
    if (from === to) return
    if (from !== undefined) this.#leases.get(from)?.keys.delete(key)
    if (to !== undefined) this.#leases.get(to)?.keys.add(key)
  }

  /** Forgets a lease whose keys have been deleted. */
  forget(id: LeaseId): void {
    this.#leases.get(id)?.timer.cancel()
    this.#leases.delete(id)
  }

  /** Stops all timers, so no more leases expire. */
  close(): void {
    this.#closed = true
    for (const { timer } of this.#leases.values()) timer.cancel()
  }

  #keepAlive(id: LeaseId): boolean {
    const state = this.#leases.get(id)
    if (state === undefined || this.#closed || state.deadline <= this.#clock.monotonic()) return false
    state.deadline = this.#clock.monotonic() + state.ttl
    return true
  }

  #startTimer(id: LeaseId, delay: number): Timer {
    return this.#clock.after(delay, () => {
      void this.#onTimer(id)
    })
  }

  async #onTimer(id: LeaseId): Promise<void> {
    const state = this.#leases.get(id)
    if (state === undefined || this.#closed) return
    const remainingMs = state.deadline - this.#clock.monotonic()
    if (remainingMs > 0) {
      state.timer = this.#startTimer(id, remainingMs)
      return
    }
    try {
      await this.#deleteLease(id)
    } catch {
      // The lease has expired, but its keys could not be deleted. Try again until the disk accepts writes.
      state.timer = this.#startTimer(id, retryDelayMs)
    }
  }
}
