import { randomUUID } from 'node:crypto'
import type { Timer } from '../../../lib/async/clock.js'
import { closingController } from '../../../lib/async/closing-controller.js'
import { deferred, type Deferred } from '../../../lib/async/deferred.js'
import { pause } from '../../../lib/async/pause.js'
import { extraBackoff, fixedTimings } from '../../timings.js'
import { retryDelay } from '../../../lib/async/retry-delay.js'
import { waitAtMost } from '../../../lib/async/wait-at-most.js'
import { fieldsOf } from '../../../lib/data/plain-data.js'
import { errorCode, errorMessage } from '../../../lib/errors.js'
import { isUnreachable } from '../../rpc/index.js'
import { findCurrentServer } from '../../server-age.js'
import {
  encodeViewStreamRequest,
  readStatus,
  readUpdate,
  viewKey,
  viewMethods,
  type StreamStatus,
  type ViewSubscriptionRequest,
  type ViewUpdate,
} from './view-messages.js'
import { StreamRebalancer } from './stream-rebalancer.js'
import type { ViewsOptions } from './views-types.js'

/*
 * The receiving end of the view stream. A view is a part of the catalog, such as the instances of one service, that an
 * agent caches and a server updates over a stream. Besides updates, the server sends regular status lines with the age
 * of its own data: 0 if it is current, more if the server is stale (cut off from the majority). A barrier is a request
 * that the server confirms on the stream once it has sent all earlier changes.
 */

/** How long a stream may take to open, and a query waits for a server, in ms. Shorter than resolver timeouts. */
export const timeoutMs = 2000
const retryMs = { min: 100, max: 3000 }
/**
 * A stream is closed after this many status intervals without a line. The limit doubles if a stream stalls within its
 * first three status lines, because a large view on a slow link takes longer, and is reset by a fourth.
 */
const silenceLimit = { min: 2.5, max: 40 }

/** The cache that a feed fills. */
export interface FeedTarget {
  /** The requests for all views. */
  requests(): readonly ViewSubscriptionRequest[]
  isEmpty(): boolean
  /** Returns false if the cache ignored the update because it came from a stale server and is older than the cache. */
  apply(update: ViewUpdate, isServerStale: boolean): boolean
  /** Called when a stream has ended or no server could be reached, before the retry delay. */
  onDisconnected(): void
}

interface FeedStream {
  readonly id: string
  readonly address: string
  readonly controller: AbortController
  /** The number of status lines received. */
  statusCount: number
  /** The last status line: the `age` of the server's data, and the time until the `next` status, both in ms. */
  status: StreamStatus
  lastLineAt: number
  /** Whether the cache has ignored an update. The stream is then reopened once its server is current again. */
  hasIgnoredData: boolean
  /** Whether a search for a server with current data is running. */
  isSearching: boolean
  readonly rebalancer: StreamRebalancer
  watchdog: Timer
  /** The barriers that await confirmation, by sequence number. */
  readonly barriers: Map<number, Deferred<boolean>>
}

/**
 * Streams views from one server at a time, moves away from a silent or stale server, and tracks the age of the data.
 */
export class ViewFeed {
  readonly #options: ViewsOptions
  readonly #target: FeedTarget
  readonly #closing = closingController()
  readonly #pendingAdds = new Map<string, ViewSubscriptionRequest>()
  #pendingRemovals: ViewSubscriptionRequest[] = []
  #stream: FeedStream | undefined
  /** When the data was last known to be current, in monotonic ms. */
  #currentAt = -Infinity
  /** The server to try first, and the one to try last. */
  #preferred: string | undefined
  #avoided: string | undefined
  /** Set during a planned move to another server, and resolved once the new stream has all views or none opens. */
  #move: Deferred<void> | undefined
  #silenceLimit = silenceLimit.min
  #running = false
  #flushing = false
  #failures = 0
  #triedAt = -Infinity
  /** Aborted to end the retry delay early. */
  #wake = new AbortController()
  #lastBarrierId = 0
  #lastBarrier: Promise<boolean> = Promise.resolve(true)
  #nextBarrier: Promise<boolean> | undefined

  constructor(options: ViewsOptions, target: FeedTarget) {
    this.#options = options
    this.#target = target
  }

  /** Milliseconds since the data was last known to be current; Infinity if it never was. */
  get age(): number {
    const stream = this.#stream
    const isCurrent = stream?.status.age === 0 && this.#currentAt === stream.lastLineAt
    return isCurrent ? 0 : Math.max(1, this.#options.clock.monotonic() - this.#currentAt)
  }

  /** Sets the age of data that did not come from a stream. */
  set age(ms: number) {
    this.#currentAt = this.#options.clock.monotonic() - ms
  }

  /** Subscribes to a view, and opens a stream if there is none. */
  add(request: ViewSubscriptionRequest): void {
    this.#pendingAdds.set(viewKey(request), request)
    this.#runOrFlush()
  }

  /** Unsubscribes from a view. */
  remove(request: ViewSubscriptionRequest): void {
    this.#pendingAdds.delete(viewKey(request))
    if (this.#stream === undefined) return
    this.#pendingRemovals.push({ ...request, index: 0, token: '' })
    this.#runOrFlush()
  }

  /** Tries the servers before the retry delay is over, but not more often than the minimum delay. */
  retryNow(): void {
    if (this.#options.clock.monotonic() - this.#triedAt >= retryMs.min) this.#wake.abort()
  }

  /** Closes the stream. If there are views, a new one requests them again with the current tokens and rate limit. */
  reopen(): void {
    this.#stream?.controller.abort()
  }

  /**
   * Resolves to true once the stream has delivered all changes from before this call, or to false if the server does
   * not confirm that in time. Callers that arrive during one such request share the next.
   */
  barrier(): Promise<boolean> {
    this.#nextBarrier ??= this.#lastBarrier.then(() => {
      this.#nextBarrier = undefined
      return (this.#lastBarrier = this.#requestBarrier())
    })
    return this.#nextBarrier
  }

  close(): void {
    this.#closing.abort()
    this.#wake.abort()
    this.reopen()
  }

  #runOrFlush(): void {
    if (!this.#running) void this.#run()
    else void this.#flush()
  }

  async #run(): Promise<void> {
    const { servers, clock } = this.#options
    const { signal } = this.#closing
    this.#running = true
    while (!signal.aborted && !this.#target.isEmpty()) {
      const rank = (address: string): number => (address === this.#preferred ? -1 : Number(address === this.#avoided))
      const previousMove = this.#move
      for (const address of servers.addresses().toSorted((a, b) => rank(a) - rank(b))) {
        if (this.#closing.signal.aborted || (await this.#runStream(address))) break
      }
      if (this.#move !== undefined && this.#move !== previousMove) continue
      this.#endMove()
      this.#triedAt = clock.monotonic()
      this.#target.onDisconnected()
      this.#wake = new AbortController()
      const extra = extraBackoff(servers.extraDelayMs ?? 0, ++this.#failures)
      const delay = retryDelay(retryMs, this.#failures) + Math.random() * extra
      if (!this.#closing.signal.aborted) await pause(clock, delay, this.#wake.signal)
    }
    this.#endMove()
    if (this.#target.isEmpty()) this.#currentAt = -Infinity
    this.#running = false
  }

  /** Runs one stream until it closes. Resolves to whether it ever opened. */
  async #runStream(address: string): Promise<boolean> {
    const { rpc, servers, clock, log } = this.#options
    const controller = new AbortController()
    const stream: FeedStream = {
      ...{ id: randomUUID(), address, controller, statusCount: 0, status: { age: Infinity, next: 0 }, lastLineAt: 0 },
      ...{ hasIgnoredData: false, isSearching: false, barriers: new Map() },
      rebalancer: new StreamRebalancer(this.#options, address, Math.random),
      watchdog: clock.after(timeoutMs + (servers.extraDelayMs ?? 0), () => {
        controller.abort(serverSilentError)
      }),
    }
    this.#stream = stream
    this.#pendingAdds.clear()
    this.#pendingRemovals = []
    try {
      const request = { ...this.#encodeRequest(stream, this.#target.requests(), []), withStatus: true }
      const receive = (line: unknown): void => {
        this.#receive(stream, line)
      }
      await rpc.stream(address, viewMethods.stream, request, receive, controller.signal)
    } catch (error) {
      if (!this.#closing.signal.aborted) {
        log.debug('view stream closed', { server: address, error: errorMessage(error) })
        if (!controller.signal.aborted || controller.signal.reason === serverSilentError) this.#avoided = address
        if (isUnreachable(error) || controller.signal.reason === serverSilentError) servers.failed?.(address)
      }
    }
    // An older server sends no regular status (`next` is Infinity), so its data counts as current until the stream
    // ends.
    if (this.age === 0 && stream.status.next === Infinity) this.#currentAt = clock.monotonic()
    stream.watchdog.cancel()
    for (const barrier of stream.barriers.values()) barrier.resolve(false)
    this.#stream = undefined
    return stream.statusCount > 0
  }

  #receive(stream: FeedStream, line: unknown): void {
    const now = this.#options.clock.monotonic()
    const wasCurrent = this.age === 0
    stream.lastLineAt = now
    // On the wire, the field `hello` marks a status line.
    if ('hello' in fieldsOf(line)) {
      this.#onStatus(stream, readStatus(line), now)
      return
    }
    const { age } = stream.status
    if (wasCurrent) this.#currentAt = now
    if (!this.#target.apply(readUpdate(line), age > 0)) stream.hasIgnoredData = true
    else if (age > 0) this.#currentAt = Math.min(this.#currentAt, now - age)
  }

  #onStatus(stream: FeedStream, status: StreamStatus, now: number): void {
    const isFirst = stream.statusCount++ === 0
    const isOlderServer = status.next === Infinity
    stream.status = status
    if (status.age === 0 && stream.hasIgnoredData) {
      stream.controller.abort()
      return
    }
    // The first status precedes the views, so it does not apply to those that are already cached.
    if (!isFirst || isOlderServer || this.#currentAt === -Infinity)
      this.#currentAt = Math.max(this.#currentAt, now - status.age)
    if (!isFirst || isOlderServer) this.#failures = 0
    if (stream.statusCount > 3) this.#silenceLimit = silenceLimit.min
    if (status.barrier !== undefined) stream.barriers.get(status.barrier)?.resolve(true)
    // After the first status, the stream is open. After the second, all views have arrived.
    if (isFirst) {
      stream.watchdog.cancel()
      if (!isOlderServer) this.#armWatchdog(stream)
      this.#preferred = undefined
      void this.#flush()
    } else if (stream.statusCount === 2) this.#endMove()
    else if (status.age >= fixedTimings.staleAfterMs) void this.#findBetterServer(stream)
    else if (stream.barriers.size === (status.barrier === undefined ? 0 : 1)) this.#moveIfDue(stream)
  }

  /** Call it right after a status, when the data is current and no barrier is pending, so that no reader notices. */
  #moveIfDue({ rebalancer, controller }: FeedStream): void {
    const address = rebalancer.target()
    if (address === undefined) return
    this.#preferred = address
    this.#move = deferred()
    controller.abort()
  }

  #endMove(): void {
    this.#move?.resolve()
    this.#move = undefined
  }

  #armWatchdog(stream: FeedStream): void {
    const { clock } = this.#options
    const remainingMs = stream.lastLineAt + stream.status.next * this.#silenceLimit - clock.monotonic()
    if (remainingMs > 0) {
      stream.watchdog = clock.after(remainingMs, () => {
        this.#armWatchdog(stream)
      })
      return
    }
    if (stream.statusCount <= 3) this.#silenceLimit = Math.min(silenceLimit.max, 2 * this.#silenceLimit)
    stream.controller.abort(serverSilentError)
  }

  async #findBetterServer(stream: FeedStream): Promise<void> {
    if (stream.isSearching) return
    stream.isSearching = true
    const others = this.#options.servers.addresses().filter(address => address !== stream.address)
    const { current } = await findCurrentServer(this.#options, others)
    stream.isSearching = false
    if (current === undefined || this.#stream !== stream || stream.status.age === 0) return
    this.#preferred = current
    stream.controller.abort()
  }

  /** Sends pending view additions and removals to the server. */
  async #flush(): Promise<void> {
    if (this.#flushing) return
    this.#flushing = true
    // Batch the requests made in the same tick.
    await Promise.resolve()
    for (let stream = this.#stream; stream !== undefined && this.#canFlush(stream); stream = this.#stream) {
      const request = this.#encodeRequest(stream, [...this.#pendingAdds.values()], this.#pendingRemovals)
      this.#pendingAdds.clear()
      this.#pendingRemovals = []
      try {
        await this.#options.rpc.call(stream.address, viewMethods.update, request, { signal: stream.controller.signal })
      } catch (error) {
        this.#options.log.debug('failed to request views', { server: stream.address, error: errorMessage(error) })
        // The next stream requests all views anyway.
        stream.controller.abort()
      }
    }
    this.#flushing = false
  }

  #canFlush({ statusCount, controller }: FeedStream): boolean {
    return statusCount > 0 && !controller.signal.aborted && this.#pendingAdds.size + this.#pendingRemovals.length > 0
  }

  async #requestBarrier(): Promise<boolean> {
    const { rpc, clock, datacenter = '' } = this.#options
    if (this.#move !== undefined) await this.#move.promise
    const stream = this.#stream
    if (stream === undefined || stream.status.age >= fixedTimings.staleAfterMs) return false
    const [barrier, confirmed] = [++this.#lastBarrierId, deferred<boolean>()]
    stream.barriers.set(barrier, confirmed)
    const request = { stream: stream.id, datacenter, barrier }
    rpc.call(stream.address, viewMethods.barrier, request, { timeout: timeoutMs }).catch((error: unknown) => {
      // An older server can offer no more than an open stream.
      confirmed.resolve(errorCode(error) === 'CLUSTER_UNKNOWN_METHOD')
    })
    const isConfirmed = await waitAtMost(clock, timeoutMs, confirmed.promise)
    stream.barriers.delete(barrier)
    return isConfirmed === true
  }

  #encodeRequest(
    { id }: FeedStream,
    add: readonly ViewSubscriptionRequest[],
    remove: readonly ViewSubscriptionRequest[],
  ): object {
    const { datacenter, rateLimit } = this.#options
    return encodeViewStreamRequest({
      stream: id,
      add,
      remove,
      rateLimit: rateLimit?.(),
      ...(datacenter !== undefined && { datacenter }),
    })
  }
}

/** The abort reason for a stream whose server has stopped sending. */
const serverSilentError = new Error('the server is silent')
