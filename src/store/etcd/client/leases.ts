import type { Duration } from '../../../lib/time/duration.js'
import { addTo } from '../../../lib/data/grouped.js'
import { invalidRequestError, leaseLost, storeClosed } from '../../errors.js'
import type { Lease, LeaseId } from '../../store.js'
import { AttemptBackoff, type EtcdClient } from './etcd-client.js'
import type { EtcdStream } from './channel.js'
import { isEndpointError, isLeaseNotFound, noLeader } from './protocol/errors.js'
import type { KeepAliveRequest, KeepAliveResponse } from './protocol/etcd-messages.js'
import { GrpcError, grpcCode } from '../../../lib/grpc/grpc-error.js'
import type { FeedSync } from './feed-sync.js'
import { methods } from './protocol/methods.js'

/** A keep-alive with no response for this many milliseconds went to a dead leader and is resent on a new stream. */
const keepAliveTimeoutMs = 1500

/** Milliseconds that an idle stream stays open. */
const idleStreamMs = 30_000

interface PendingKeepAlive {
  readonly since: number
  readonly resolve: () => void
  readonly reject: (reason: Error) => void
}

/** etcd leases. All keep-alives share one stream, which stays open while any are pending and briefly afterward. */
export class EtcdLeases {
  readonly #client: EtcdClient
  readonly #feedSync: FeedSync
  readonly #pending = new Map<LeaseId, PendingKeepAlive[]>()
  #stream: EtcdStream<KeepAliveRequest> | undefined
  #running = false
  #endStream: ((error: Error | undefined) => void) | undefined

  constructor(client: EtcdClient, feedSync: FeedSync) {
    this.#client = client
    this.#feedSync = feedSync
  }

  /**
   * Creates a lease. Its TTL is rounded up to whole seconds, and etcd raises it to at least 1.5 election timeouts.
   * @throws MusterError STORE_INVALID
   */
  async grant(ttl: Duration): Promise<Lease> {
    if (!(ttl > 0)) throw invalidRequestError(`a lease's ttl must be above 0, not ${ttl}ms`)
    const { ID } = await this.#client.call(methods.leaseGrant, { TTL: Math.ceil(ttl / 1000) })
    return this.handleFor(ID as LeaseId, ttl)
  }

  /** Returns an object that renews or revokes an existing lease. Does not contact etcd. */
  handleFor(id: LeaseId, ttl: Duration): Lease {
    return { id, ttl, keepAlive: () => this.#keepAlive(id), revoke: () => this.#revoke(id) }
  }

  close(): void {
    this.#stream?.close()
    this.#endStream?.(storeClosed())
    this.#rejectAll(() => true, storeClosed())
  }

  async #revoke(id: LeaseId): Promise<void> {
    const lostError = leaseLost(id)
    try {
      const { header } = await this.#client.call(
        methods.leaseRevoke,
        { ID: id },
        {
          mapError: error =>
            isLeaseNotFound(error) ? lostError : invalidRequestError(`lease ${id} cannot be revoked`),
        },
      )
      await this.#feedSync.waitFor(Number(header.revision))
    } catch (error) {
      if (error !== lostError) throw error
    }
  }

  #keepAlive(id: LeaseId): Promise<void> {
    if (this.#client.closed) return Promise.reject(storeClosed())
    return new Promise((resolve, reject) => {
      const waiter = { since: this.#client.clock.monotonic(), resolve, reject }
      addTo(this.#pending, id, waiter)
      this.#stream?.write({ ID: id })
      if (!this.#running) void this.#run()
    })
  }

  /** Reopens the stream for as long as keep-alives are pending. */
  async #run(): Promise<void> {
    this.#running = true
    const backoff = new AttemptBackoff()
    while (this.#pending.size > 0 && !this.#client.closed) {
      const endpoint = this.#client.channel.endpoint
      const error = await this.#runStream()
      if (error === undefined || this.#client.closed) continue
      if (isEndpointError(error)) this.#client.channel.failOver(endpoint)
      const cutoff = this.#client.clock.monotonic() - this.#client.holdTimeoutMs
      this.#rejectAll(({ since }) => since <= cutoff, noLeader(error))
      await this.#client.pause(backoff.next())
    }
    this.#running = false
  }

  /**
   * Sends pending keep-alives and handles responses. Returns undefined after the idle timeout, or the error that ended
   * the stream.
   */
  async #runStream(): Promise<unknown> {
    let lastResponseAt = this.#client.clock.monotonic()
    const ended = new Promise<unknown>(resolve => {
      this.#endStream = resolve
    })
    let timer: { cancel(): void } | undefined
    try {
      const stream = await this.#client.channel.stream<KeepAliveRequest, KeepAliveResponse>(
        methods.leaseKeepAlive,
        {
          data: response => {
            lastResponseAt = this.#client.clock.monotonic()
            this.#onResponse(response)
          },
          end: error => {
            this.#endStream?.(error ?? new Error('etcd closed the stream'))
          },
        },
        { timeout: keepAliveTimeoutMs },
      )
      this.#stream = stream
      for (const [ID, waiters] of this.#pending) for (const _ of waiters) stream.write({ ID })
      const checkTimeouts = (): void => {
        const now = this.#client.clock.monotonic()
        const oldest = Math.max(
          lastResponseAt,
          Math.min(...[...this.#pending.values()].map(([first]) => first?.since ?? now)),
        )
        if (this.#pending.size === 0 && now - lastResponseAt >= idleStreamMs) this.#endStream?.(undefined)
        else if (this.#pending.size > 0 && now - oldest >= keepAliveTimeoutMs)
          this.#endStream?.(new GrpcError(grpcCode.deadline, 'no response to a keep-alive'))
        else timer = this.#client.clock.after(keepAliveTimeoutMs / 3, checkTimeouts)
      }
      timer = this.#client.clock.after(keepAliveTimeoutMs / 3, checkTimeouts)
      return await ended
    } catch (error) {
      return error
    } finally {
      timer?.cancel()
      this.#stream?.close()
      this.#stream = undefined
      this.#endStream = undefined
    }
  }

  #onResponse({ ID, TTL }: KeepAliveResponse): void {
    const id = ID as LeaseId
    const waiters = this.#pending.get(id)
    const first = waiters?.shift()
    if (waiters?.length === 0) this.#pending.delete(id)
    if (Number(TTL) > 0) first?.resolve()
    else first?.reject(leaseLost(id))
  }

  #rejectAll(shouldReject: (waiting: PendingKeepAlive) => boolean, reason: Error): void {
    for (const [id, waiters] of this.#pending) {
      const remaining = waiters.filter(waiter => !shouldReject(waiter))
      if (remaining.length === 0) this.#pending.delete(id)
      else this.#pending.set(id, remaining)
      for (const waiter of waiters) if (shouldReject(waiter)) waiter.reject(reason)
    }
  }
}
