import type { Clock } from '../lib/async/clock.js'
import { quietMs } from './kind.js'

/** Files that never stop changing delay a deletion by at most this. */
const maxDelayMs = 60_000

/** Decides when the declarations of one kind are final, so that what they lack may be deleted. */
export class QuietPeriod {
  readonly #clock: Clock
  #digest: string | undefined
  /** Since when each object has been waiting for its deletion, by its hash. */
  #waiting: ReadonlyMap<bigint, number> = new Map()
  #changedAt = 0
  #revision: number | undefined
  #reloaded: string | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Whether a user has reloaded the declarations that were last observed. */
  get isReloaded(): boolean {
    return this.#reloaded !== undefined && this.#reloaded === this.#digest
  }

  /** Accepts all objects that are to be deleted, and returns when each may be, in monotonic milliseconds. */
  deadlines(objects: readonly bigint[]): (object: bigint) => number {
    const before = this.#waiting
    const now = this.#clock.monotonic()
    this.#waiting = new Map(objects.map(object => [object, before.get(object) ?? now]))
    return object =>
      this.isReloaded ? -Infinity : Math.min(this.#changedAt + quietMs, (this.#waiting.get(object) ?? now) + maxDelayMs)
  }

  /** Called when any file has changed, since it may be one step of a deployment. */
  restart(): void {
    this.#changedAt = this.#clock.monotonic()
  }

  /** @param revision when another server last published a digest of any section */
  observe(digest: string, revision: number): void {
    if (revision !== this.#revision) this.restart()
    if (digest !== this.#reloaded) this.#reloaded = undefined
    this.#digest = digest
    this.#revision = revision
  }

  /** Ends the period for declarations that a user has reloaded. */
  end(digest: string): void {
    this.#reloaded = digest
  }
}
