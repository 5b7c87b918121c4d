import type { Duration } from '../../../lib/time/duration.js'
import { addTo } from '../../../lib/data/grouped.js'
import { invalid, leaseLost, storeClosed } from '../../errors.js'
import type { Lease, LeaseId } from '../../store.js'
import { AttemptBackoff, type Caller } from './caller.js'
import type { Stream } from './channel.js'
import { isEndpointFault, isLeaseGone, noLeader } from './protocol/failures.js'
import type { KeepAliveRequest, KeepAliveResponse } from './protocol/etcd-messages.js'
import { GrpcFault, grpcCode } from '../../../lib/grpc/fault.js'
import type { FeedSync } from './feed-sync.js'
import { methods } from './protocol/methods.js'

/** A keep-alive with no response for this many milliseconds went to a dead leader and is resent on a new stream. */
const keepAliveTimeoutMs = 1500

/** Milliseconds that an idle stream stays open. */
const idleStreamMs = 30_000

interface Waiting {
  readonly since: number
  readonly resolve: () => void
  readonly reject: (reason: Error) => void
}

/** etcd leases. All keep-alives share one stream, which stays open while any are pending and briefly afterward. */
export class EtcdLeases {
  readonly #caller: Caller
  readonly #settle: FeedSync
  readonly #waiting = new Map<LeaseId, Waiting[]>()
  #stream: Stream<KeepAliveRequest> | undefined
  #running = false
  #endStream: ((fault: Error | undefined) => void) | undefined

  constructor(caller: Caller, settle: FeedSync) {
    this.#caller = caller
    this.#settle = settle
  }

  /**
   * etcd TTLs are whole seconds and at least 1.5 election timeouts.
   * @throws MusterError STORE_INVALID
   */
  async grant(ttl: Duration): Promise<Lease> {
    if (!(ttl > 0)) throw invalid(`a lease's ttl must be above 0, not ${ttl}ms`)
    const { ID } = await this.#caller.ask(methods.leaseGrant, { TTL: Math.ceil(ttl / 1000) })
    return this.handle(ID as LeaseId, ttl)
  }

  handle(id: LeaseId, ttl: Duration): Lease {
    return { id, ttl, keepAlive: () => this.#keepAlive(id), revoke: () => this.#revoke(id) }
  }

  close(): void {
    this.#stream?.close()
    this.#endStream?.(storeClosed())
    this.#rejectAll(() => true, storeClosed())
  }

  async #revoke(id: LeaseId): Promise<void> {
    const gone = leaseLost(id)
    try {
      const { header } = await this.#caller.ask(
        methods.leaseRevoke,
        { ID: id },
        {
          refuse: fault => (isLeaseGone(fault) ? gone : invalid(`lease ${id} cannot be revoked`)),
        },
      )
      await this.#settle.until(Number(header.revision))
    } catch (fault) {
      if (fault !== gone) throw fault
    }
  }

  #keepAlive(id: LeaseId): Promise<void> {
    if (this.#caller.closed) return Promise.reject(storeClosed())
    return new Promise((resolve, reject) => {
      const waiter = { since: this.#caller.clock.monotonic(), resolve, reject }
      addTo(this.#waiting, id, waiter)
      this.#stream?.write({ ID: id })
      if (!this.#running) void this.#run()
    })
  }

  /** Reopens the stream for as long as keep-alives are pending. */
  async #run(): Promise<void> {
    this.#running = true
    const pauses = new AttemptBackoff()
    while (this.#waiting.size > 0 && !this.#caller.closed) {
      const endpoint = this.#caller.channel.endpoint
      const fault = await this.#serve()
      if (fault === undefined || this.#caller.closed) continue
      if (isEndpointFault(fault)) this.#caller.channel.leave(endpoint)
      const due = this.#caller.clock.monotonic() - this.#caller.hold
      this.#rejectAll(({ since }) => since <= due, noLeader(fault))
      await this.#caller.pause(pauses.next())
    }
    this.#running = false
  }

  /**
   * Sends pending keep-alives and handles responses. Returns undefined after the idle timeout, or the error that ended
   * the stream.
   */
  async #serve(): Promise<unknown> {
    let answered = this.#caller.clock.monotonic()
    const ended = new Promise<unknown>(resolve => {
      this.#endStream = resolve
    })
    let timer: { cancel(): void } | undefined
    try {
      const stream = await this.#caller.channel.stream<KeepAliveRequest, KeepAliveResponse>(
        methods.leaseKeepAlive,
        {
          data: response => {
            answered = this.#caller.clock.monotonic()
            this.#onResponse(response)
          },
          end: fault => {
            this.#endStream?.(fault ?? new Error('etcd closed the stream'))
          },
        },
        { timeout: keepAliveTimeoutMs },
      )
      this.#stream = stream
      for (const [ID, waiters] of this.#waiting) for (const _ of waiters) stream.write({ ID })
      const look = (): void => {
        const now = this.#caller.clock.monotonic()
        const oldest = Math.max(
          answered,
          Math.min(...[...this.#waiting.values()].map(([first]) => first?.since ?? now)),
        )
        if (this.#waiting.size === 0 && now - answered >= idleStreamMs) this.#endStream?.(undefined)
        else if (this.#waiting.size > 0 && now - oldest >= keepAliveTimeoutMs)
          this.#endStream?.(new GrpcFault(grpcCode.deadline, 'no response to a keep-alive'))
        else timer = this.#caller.clock.after(keepAliveTimeoutMs / 3, look)
      }
      timer = this.#caller.clock.after(keepAliveTimeoutMs / 3, look)
      return await ended
    } catch (fault) {
      return fault
    } finally {
      timer?.cancel()
      this.#stream?.close()
      this.#stream = undefined
      this.#endStream = undefined
    }
  }

  #onResponse({ ID, TTL }: KeepAliveResponse): void {
    const id = ID as LeaseId
    const waiters = this.#waiting.get(id)
    const first = waiters?.shift()
    if (waiters?.length === 0) this.#waiting.delete(id)
    if (Number(TTL) > 0) first?.resolve()
    else first?.reject(leaseLost(id))
  }

  #rejectAll(which: (waiting: Waiting) => boolean, reason: Error): void {
    for (const [id, waiters] of this.#waiting) {
      const left = waiters.filter(waiter => !which(waiter))
      if (left.length === 0) this.#waiting.delete(id)
      else this.#waiting.set(id, left)
      for (const waiter of waiters) if (which(waiter)) waiter.reject(reason)
    }
  }
}
