import type { Clock } from '../../lib/async/clock.js'

/** Measures how long local changes have been waiting to be synced to the catalog. */
export class SyncLag {
  readonly #clock: Clock
  /** Monotonic time of the oldest change not yet sent. `#inFlight` is the same for the current attempt. */
  #waiting: number | undefined
  #inFlight: number | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** 0 when the catalog is up to date. */
  get seconds(): number {
    const since = this.#inFlight ?? this.#waiting
    return since === undefined ? 0 : (this.#clock.monotonic() - since) / 1000
  }

  get isBehind(): boolean {
    return (this.#inFlight ?? this.#waiting) !== undefined
  }

  changed(): void {
    this.#waiting ??= this.#clock.monotonic()
  }

  /** Marks all changes so far as in flight. */
  startAttempt(): void {
    this.#inFlight = this.#waiting
    this.#waiting = undefined
  }

  finishAttempt(outcome: 'succeeded' | 'failed'): void {
    if (outcome === 'failed') this.#waiting = this.#inFlight ?? this.#waiting ?? this.#clock.monotonic()
    this.#inFlight = undefined
  }
}
