import { ackAfterBytes } from './frames.js'

/** At 2 Mbit/s, the smallest window takes a quarter of a second. */
const sizeBytes = { min: 64 * 1024, max: 4 * 1024 * 1024 }
/**
 * `queue`: how much longer than the fastest one a full window may take. `idle`: after this time without a full window,
 * the speed of the link is unknown again.
 */
const timingMs = { queue: 60, idle: 5000 }

/**
 * Limits the bytes that the peer has not acknowledged to what the link delivers in a moment. The kernel would accept
 * megabytes, and nothing can overtake those. Times are monotonic, in ms.
 */
export class SendWindow {
  readonly #now: () => number
  #size = sizeBytes.min
  #sent = 0
  /** Undefined until the first acknowledgment. A peer that sends none gets no limit, because it would stall. */
  #acknowledged: number | undefined
  #fastestMs = Infinity
  /** The full window whose delivery is being timed. */
  #round: { readonly end: number; readonly startedAt: number } | undefined
  #measuredAt = -Infinity

  constructor(now: () => number) {
    this.#now = now
  }

  /** The bytes that may be sent now. */
  get room(): number {
    return this.#acknowledged === undefined ? Infinity : Math.max(0, this.#size - this.#sent + this.#acknowledged)
  }

  recordSent(bytes: number): void {
    if (this.#size > sizeBytes.min && this.#now() - this.#measuredAt > timingMs.idle) this.#size = sizeBytes.min
    this.#sent += bytes
    if (this.room === 0) this.#round ??= { end: this.#sent - ackAfterBytes, startedAt: this.#now() }
  }

  /** @param total all bytes that the peer has received */
  recordAcknowledged(total: number): void {
    const now = this.#now()
    this.#acknowledged = Math.min(this.#sent, Math.max(total, this.#acknowledged ?? 0))
    if (this.#round === undefined || total < this.#round.end) return
    const elapsedMs = now - this.#round.startedAt
    this.#fastestMs = Math.min(this.#fastestMs, elapsedMs)
    const factor = Math.min(2, (this.#fastestMs + timingMs.queue) / elapsedMs)
    this.#size = Math.min(Math.max(Math.round(this.#size * factor), sizeBytes.min), sizeBytes.max)
    this.#round = undefined
    this.#measuredAt = now
  }
}
