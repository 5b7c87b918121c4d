import type { Clock } from '../../../lib/async/clock.js'
import type { MusterError } from '../../../lib/errors.js'
import { pause } from '../../../lib/async/pause.js'
import { storeClosed } from '../../errors.js'
import type { EtcdChannel } from './channel.js'
import {
  isEndpointError,
  isNoSpace,
  isSafeToRetry,
  isUncertain,
  noLeader,
  noSpace,
  toStoreError,
} from './protocol/errors.js'
import type { EtcdMethod } from './protocol/methods.js'

/** Retry delays in milliseconds: short enough to find a new leader quickly, long enough not to spin without one. */
const firstRetryDelayMs = 20
const maxRetryDelayMs = 100

/** Timeout per attempt. etcd's own timeout is 7 seconds, which would be wasted on a dead leader. */
const attemptTimeoutMs = 1500

/** An event of the etcd store for the agent to log, with a hint if it is actionable. */
export interface EtcdStoreEvent {
  /**
   * - `watch-lost`, `watch-resumed`: the store's watch on etcd broke, or works again.
   * - `watch-compacted`: etcd compacted changes before the watch delivered them, so the store reloads.
   * - `load-progress`: a load takes long, or such a load has finished.
   * - `full`, `writable`: etcd reached its quota, or has space again.
   * - `txn-limit-detected`: etcd rejected a batch, and probing found its limit of operations per transaction.
   * - `read-lease-changed`: this server acquired or released the read lease, the right to serve reads without a quorum.
   * - `read-lease-revoked`: another server revoked that lease because this one was too slow to see its changes.
   */
  readonly kind:
    | 'watch-lost'
    | 'watch-resumed'
    | 'watch-compacted'
    | 'load-progress'
    | 'full'
    | 'writable'
    | 'txn-limit-detected'
    | 'read-lease-changed'
    | 'read-lease-revoked'
  readonly message: string
  readonly hint?: string
}

export interface RetryOptions {
  /** How long to retry while there is no Raft leader. */
  readonly holdTimeoutMs?: number
  /** Converts an error that is not retried. */
  readonly mapError?: (error: unknown) => MusterError
  /** A longer timeout per attempt, for a large response. Unlike the default, `holdTimeoutMs` does not cut it short. */
  readonly timeoutMs?: number
  /** If false, a member without a leader may respond too. */
  readonly needsLeader?: boolean
}

/** Makes etcd calls with retries, and holds the state that the store's components share. */
export class EtcdClient {
  /** The highest Raft term seen in a response; 0 before the first. */
  term = 0
  closed = false
  readonly channel: EtcdChannel
  readonly clock: Clock
  /** How long a call waits for a Raft leader, like Consul's `rpc_hold_timeout`. */
  readonly holdTimeoutMs: number
  readonly report: (event: EtcdStoreEvent) => void

  constructor(deps: {
    channel: EtcdChannel
    clock: Clock
    holdTimeoutMs: number
    report: (event: EtcdStoreEvent) => void
  }) {
    this.channel = deps.channel
    this.clock = deps.clock
    this.holdTimeoutMs = deps.holdTimeoutMs
    this.report = deps.report
  }

  /**
   * Retries an idempotent call until etcd responds or `holdTimeoutMs` elapses.
   * @throws MusterError STORE_NO_LEADER, STORE_CLOSED, STORE_FULL, or the result of `mapError` for other etcd errors
   */
  async call<Request, Response>(
    method: EtcdMethod<Request, Response>,
    request: Request,
    { holdTimeoutMs = this.holdTimeoutMs, mapError = toStoreError, timeoutMs, needsLeader = true }: RetryOptions = {},
  ): Promise<Response> {
    const deadline = this.clock.monotonic() + holdTimeoutMs
    for (const backoff = new AttemptBackoff(); ;) {
      if (this.closed) throw storeClosed()
      const endpoint = this.channel.endpoint
      try {
        return await this.channel.call(method, request, {
          timeout: timeoutMs ?? Math.max(1, Math.min(attemptTimeoutMs, deadline - this.clock.monotonic())),
          needsLeader,
        })
      } catch (error) {
        if (isNoSpace(error)) throw noSpace(error)
        if (!isSafeToRetry(error) && !isUncertain(error)) throw mapError(error)
        if (isEndpointError(error)) this.channel.failOver(endpoint)
        const delay = backoff.next()
        if (this.clock.monotonic() + delay >= deadline) throw noLeader(error)
        await this.pause(delay)
      }
    }
  }

  pause(delay: number): Promise<void> {
    return pause(this.clock, delay)
  }

  observeTerm(term: number): void {
    if (term > this.term) this.term = term
  }
}

/** Exponential retry delays in milliseconds. */
export class AttemptBackoff {
  #next = firstRetryDelayMs

  next(): number {
    const delay = this.#next
    this.#next = Math.min(maxRetryDelayMs, delay * 1.5)
    return delay
  }

  reset(): void {
    this.#next = firstRetryDelayMs
  }
}
