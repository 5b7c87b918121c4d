import type { Clock } from './clock.js'

/** Measures how long the oldest change has been waiting to be synced. */
export class SyncLag {
  readonly #clock: Clock
  /** Monotonic time of the oldest change not yet sent. `#inFlight` is the same for the current attempt. */
  #waiting: number | undefined
  #inFlight: number | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get #oldest(): number | undefined {
    return this.#inFlight ?? this.#waiting
  }

  /** 0 when the destination is up to date. */
  get seconds(): number {
    const since = this.#oldest
    return since === undefined ? 0 : (this.#clock.monotonic() - since) / 1000
  }

  get isBehind(): boolean {
    return this.#oldest !== undefined
  }

  /** Whether a change from this monotonic time or earlier is still waiting. */
  hasChangeUntil(at: number): boolean {
    return (this.#oldest ?? Infinity) <= at
  }

  /** @param at the monotonic time of the change */
  changed(at = this.#clock.monotonic()): void {
    this.#waiting ??= at
  }

  /** Marks all changes so far as in flight. */
  startAttempt(): void {
    this.#inFlight = this.#waiting
    this.#waiting = undefined
  }

  finishAttempt(outcome: 'succeeded' | 'failed'): void {
    if (outcome === 'failed') this.#waiting = this.#oldest ?? this.#clock.monotonic()
    this.#inFlight = undefined
  }
}
