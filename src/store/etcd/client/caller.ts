import type { Clock } from '../../../lib/async/clock.js'
import type { MusterError } from '../../../lib/errors.js'
import { storeClosed } from '../../errors.js'
import type { EtcdChannel } from './channel.js'
import {
  isEndpointFault,
  isNoSpace,
  isSafeToRetry,
  isUncertain,
  noLeader,
  noSpace,
  refused,
} from './protocol/failures.js'
import type { Method } from './protocol/methods.js'

/** Retry delays in milliseconds: short enough to find a new leader quickly, long enough not to spin without one. */
const firstPause = 20
const maxPause = 100

/** Timeout per attempt. etcd's own timeout is 7 seconds, which would be wasted on a dead leader. */
const attemptTimeoutMs = 1500

/** An event to log, with a hint if it is actionable. */
export interface EtcdStoreEvent {
  readonly kind: 'lost' | 'resumed' | 'compacted' | 'full' | 'writable' | 'limit' | 'lease' | 'lease-broken'
  readonly message: string
  readonly hint?: string
}

export interface RetryOptions {
  readonly hold?: number
  readonly refuse?: (fault: unknown) => MusterError
  /** Timeout per attempt, for a large response. An attempt that starts within `holdTimeoutMs` gets all of it. */
  readonly timeoutMs?: number
  /** If false, a member without a leader may respond too. */
  readonly needsLeader?: boolean
}

/** Makes etcd calls with retries, and holds the state that the store's components share. */
export class Caller {
  /** The highest Raft term seen in a response; 0 before the first. */
  term = 0
  closed = false
  readonly channel: EtcdChannel
  readonly clock: Clock
  /** How long a call waits for a Raft leader, like Consul's `rpc_hold_timeout`. */
  readonly hold: number
  readonly report: (event: EtcdStoreEvent) => void

  constructor(parts: { channel: EtcdChannel; clock: Clock; hold: number; report: (event: EtcdStoreEvent) => void }) {
    this.channel = parts.channel
    this.clock = parts.clock
    this.hold = parts.hold
    this.report = parts.report
  }

  /**
   * Retries an idempotent call until etcd responds or `holdTimeoutMs` elapses.
   * @throws MusterError STORE_NO_LEADER, STORE_CLOSED, STORE_FULL, or the result of `mapError` for other etcd errors
   */
  async ask<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    { hold = this.hold, refuse = refused, timeoutMs, needsLeader = true }: RetryOptions = {},
  ): Promise<Response> {
    const end = this.clock.monotonic() + hold
    for (const pauses = new AttemptBackoff(); ;) {
      if (this.closed) throw storeClosed()
      const endpoint = this.channel.endpoint
      try {
        return await this.channel.call(method, request, {
          timeout: timeoutMs ?? Math.max(1, Math.min(attemptTimeoutMs, end - this.clock.monotonic())),
          needsLeader,
        })
      } catch (fault) {
        if (isNoSpace(fault)) throw noSpace(fault)
        if (!isSafeToRetry(fault) && !isUncertain(fault)) throw refuse(fault)
        if (isEndpointFault(fault)) this.channel.leave(endpoint)
        const pause = pauses.next()
        if (this.clock.monotonic() + pause >= end) throw noLeader(fault)
        await this.pause(pause)
      }
    }
  }

  pause(delay: number): Promise<void> {
    return new Promise(resolve => {
      this.clock.after(delay, resolve)
    })
  }

  sawTerm(term: number): void {
    if (term > this.term) this.term = term
  }
}

/** Exponential retry delays in milliseconds. */
export class AttemptBackoff {
  #next = firstPause

  next(): number {
    const pause = this.#next
    this.#next = Math.min(maxPause, pause * 1.5)
    return pause
  }

  reset(): void {
    this.#next = firstPause
  }
}
