/** `rate` events per second, with bursts of up to `burst`. */
export interface RateLimit {
  readonly rate: number
  readonly burst: number
}

export class TokenBucket {
  readonly #limit: RateLimit
  #left: number
  #at: number

  /** @param now in milliseconds, like all times in this class */
  constructor(pace: RateLimit, now: number) {
    this.#limit = pace
    this.#left = pace.burst
    this.#at = now
  }

  /** Takes a token and returns 0, or returns the milliseconds until one is available. */
  take(now: number): number {
    const { rate, burst } = this.#limit
    this.#left = Math.min(burst, this.#left + ((now - this.#at) * rate) / 1000)
    this.#at = now
    // Tolerate early timers and rounding, which would otherwise cause another wait.
    if (this.#left < 1 - 1e-6) return Math.ceil(((1 - this.#left) * 1000) / rate)
    this.#left--
    return 0
  }
}
