/** `rate` events per second, with bursts of up to `burst`. */
export interface RateLimit {
  readonly rate: number
  readonly burst: number
}

export class TokenBucket {
  readonly #limit: RateLimit
  #tokens: number
  #updatedAt: number

  /** @param now in milliseconds, like all times in this class */
  constructor(limit: RateLimit, now: number) {
    this.#limit = limit
    this.#tokens = limit.burst
    this.#updatedAt = now
  }

  /** Takes a token and returns 0, or returns the milliseconds until one is available. */
  take(now: number): number {
    const { rate, burst } = this.#limit
    this.#tokens = Math.min(burst, this.#tokens + ((now - this.#updatedAt) * rate) / 1000)
    this.#updatedAt = now
    // Tolerate early timers and rounding, which would otherwise cause another wait.
    if (this.#tokens < 1 - 1e-6) return Math.ceil(((1 - this.#tokens) * 1000) / rate)
    this.#tokens--
    return 0
  }
}
