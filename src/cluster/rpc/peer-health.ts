import type { Clock } from '../../lib/async/clock.js'
import type { Timings } from '../timings.js'

/**
 * `slow`: the peer owes a response and has sent nothing for a while. `no-quorum`: it responds, but its data is stale.
 * `unreachable`: the last connection failed, and nothing has arrived since. A peer that was never contacted is
 * `responsive`.
 */
export type PeerState = 'responsive' | 'slow' | 'no-quorum' | 'unreachable'

/** What this agent knows about one peer, from all its connections and requests. */
export class PeerHealth {
  /** What the peer reported when it was last checked. */
  hasQuorum = true
  readonly #clock: Clock
  readonly #timings: () => Timings
  #expectedSince = Infinity
  #failure: Error | undefined
  #disconnectedAt = -Infinity
  #redirectedAt = -Infinity
  #largeFrameAt = -Infinity
  #busyUntil: number | undefined

  constructor(clock: Clock, timings: () => Timings) {
    this.#clock = clock
    this.#timings = timings
  }

  get state(): PeerState {
    if (this.#failure !== undefined) return 'unreachable'
    if (this.silentMs >= this.#timings().slowMs) return 'slow'
    return this.hasQuorum ? 'responsive' : 'no-quorum'
  }

  /** Whether it is neither slow nor unreachable. */
  get isInContact(): boolean {
    return this.#failure === undefined && this.silentMs < this.#timings().slowMs
  }

  /** Milliseconds for which the peer has owed a response without sending anything. */
  get silentMs(): number {
    return this.#expectedSince === Infinity ? 0 : this.#clock.monotonic() - this.#expectedSince
  }

  /** Whether large bodies are arriving. Other data may then be late because the link is slow. */
  get isDelivering(): boolean {
    return this.#clock.monotonic() - this.#largeFrameAt < this.#timings().failoverMs
  }

  /** Why the peer is unreachable. */
  get failure(): Error | undefined {
    return this.#failure
  }

  /** Whether its last response reported an overload. */
  get isBusy(): boolean {
    return this.#busyUntil !== undefined && this.#failure === undefined
  }

  /** Whether it is busy, or has dropped a connection so recently that thousands of agents may be reconnecting. */
  get isCongested(): boolean {
    const { isLargeCluster, leaseMs } = this.#timings()
    return this.isBusy || (isLargeCluster && this.#clock.monotonic() - this.#disconnectedAt < leaseMs)
  }

  /** Whether it has just sent a request to the other servers, because it is stopping or has lost its etcd. */
  get isRedirecting(): boolean {
    return this.#clock.monotonic() - this.#redirectedAt < this.#timings().failoverMs
  }

  /** Milliseconds for which the peer does not want work that can wait. */
  get retryAfterMs(): number {
    return this.#busyUntil === undefined ? 0 : Math.max(0, this.#busyUntil - this.#clock.monotonic())
  }

  /** Records that this agent has sent something to which a healthy peer responds at once. */
  recordExpectation(): void {
    if (this.#expectedSince === Infinity) this.#expectedSince = this.#clock.monotonic()
  }

  /** Any byte from the peer counts, on any connection. */
  recordContact(): void {
    this.#expectedSince = Infinity
    this.#failure = undefined
  }

  /** Records what a response reports about the load of the peer; 0 if it is not busy. */
  recordLoad(retryAfterMs: number): void {
    this.#busyUntil = retryAfterMs > 0 ? this.#clock.monotonic() + retryAfterMs : undefined
  }

  recordLargeFrame(): void {
    this.#largeFrameAt = this.#clock.monotonic()
  }

  recordRedirect(): void {
    this.#redirectedAt = this.#clock.monotonic()
  }

  /** Records that the peer has closed a connection during a request. */
  recordDisconnect(): void {
    this.#disconnectedAt = this.#clock.monotonic()
  }

  recordFailure(error: Error): void {
    this.#failure = error
    this.#redirectedAt = -Infinity
    this.recordDisconnect()
  }
}
