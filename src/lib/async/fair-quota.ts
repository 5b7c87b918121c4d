import { evictOldest } from '../data/evict-oldest.js'
import type { Clock } from './clock.js'

/** For how many milliseconds a rejection is reported. Watches retry more often than this. */
const reportMs = 45_000
const maxReported = 5

/**
 * An amount that callers share. Each may hold as much as remains free, so a single caller gets half of it, and a caller
 * that needs little is admitted even while others are rejected.
 */
export class FairQuota {
  readonly #clock: Clock
  readonly #held = new Map<string, number>()
  readonly #rejectedAt = new Map<string, number>()
  #free: number

  constructor(clock: Clock, total: number) {
    this.#clock = clock
    this.#free = total
  }

  heldBy(caller: string): number {
    return this.#held.get(caller) ?? 0
  }

  /** Returns false, and takes nothing, if the caller would exceed its share. */
  take(caller: string, amount: number): boolean {
    const fits = this.heldBy(caller) + amount <= this.#free - amount
    if (fits) this.add(caller, amount)
    else this.#recordRejection(caller)
    return fits
  }

  /** Counts an amount that cannot be rejected. */
  add(caller: string, amount: number): void {
    const held = this.heldBy(caller) + amount
    this.#free -= amount
    if (held === 0) this.#held.delete(caller)
    else this.#held.set(caller, held)
  }

  release(caller: string, amount: number): void {
    this.add(caller, -amount)
  }

  #recordRejection(caller: string): void {
    this.#rejectedAt.delete(caller)
    evictOldest(this.#rejectedAt.set(caller, this.#clock.monotonic()), maxReported)
  }

  /** The last few callers that were rejected recently. */
  rejected(): readonly string[] {
    const now = this.#clock.monotonic()
    return [...this.#rejectedAt].flatMap(([caller, at]) => (now - at < reportMs ? caller : []))
  }
}
