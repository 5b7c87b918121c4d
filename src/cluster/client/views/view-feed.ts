import { randomUUID } from 'node:crypto'
import { closingController } from '../../../lib/async/closing-controller.js'
import { deferred, type Deferred } from '../../../lib/async/deferred.js'
import { waitAtMost } from '../../../lib/async/wait-at-most.js'
import { fieldsOf } from '../../../lib/data/plain-data.js'
import { errorCode, errorMessage } from '../../../lib/errors.js'
import { isUnreachable } from '../../rpc/index.js'
import { findCurrentServer } from '../../server-age.js'
import { fixedTimings } from '../../timings.js'
import { StreamWatchdog, type WatchedStream } from './stream-watchdog.js'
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
import type { ViewsOptions } from './views-types.js'
import { LightSignal } from '../../../lib/async/light-signal.js'

/*
 * The receiving end of the view stream.
 */

/** How long a barrier may take, in ms. Shorter than resolver timeouts. */
const barrierTimeoutMs = 2000

/** The cache that a feed fills. */
export interface FeedTarget {
  /** The requests for all views. */
  requests(): readonly ViewSubscriptionRequest[]
  isEmpty(): boolean
  /** Returns false if the cache ignored the update because it came from a stale server and is older than the cache. */
  apply(update: ViewUpdate, isServerStale: boolean): boolean
  /** Called when a stream has ended or is overdue, or no server could be reached. */
  onDisconnected(): void
}

interface FeedStream extends WatchedStream {
  readonly id: string
  /** Whether the cache has ignored an update. The stream is then reopened once its server is current again. */
  hasIgnoredData: boolean
  /** Whether a search for a server with current data is running. */
  isSearching: boolean
  /** When the stream may next move to the selected server, in monotonic ms. */
  returnAt: number
  /** The barriers that await confirmation, by sequence number. */
  readonly barriers: Map<number, Deferred<boolean>>
}

/**
 * Streams views from one server at a time, and tracks the age of the data. The selector moves the stream off a server
 * that fails. A stream that is merely late stays open.
 */
export class ViewFeed {
  readonly #options: ViewsOptions
  readonly #target: FeedTarget
  readonly #watchdog: StreamWatchdog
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
  #running = false
  #flushing = false
  #failures = 0
  #triedAt = -Infinity
  /** Aborted to end the retry delay early. */
  #wake = new LightSignal()
  #lastBarrierId = 0
  #lastBarrier: Promise<boolean> = Promise.resolve(true)
  #nextBarrier: Promise<boolean> | undefined

  constructor(options: ViewsOptions, target: FeedTarget) {
    this.#options = options
    this.#target = target
    this.#watchdog = new StreamWatchdog(options, () => {
      target.onDisconnected()
    })
  }

  /** Milliseconds since the data was last known to be current; Infinity if it never was. */
  get age(): number {
    const stream = this.#stream
    const isCurrent = stream?.status.age === 0 && this.#currentAt === stream.lastLineAt && !stream.isOverdue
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

  /** Ends the retry delay for a waiting query, unless no server is current. */
  retryNow(): void {
    const { servers, clock } = this.#options
    if (servers.hasCurrent && clock.monotonic() - this.#triedAt >= fixedTimings.minBackoffMs) this.#wake.abort()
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
      if (servers.addresses().length === 0 && !servers.isDown) await servers.recheck()
      const canWait = this.#preferred === undefined && this.#avoided === undefined && this.#options.mayDefer === true
      for (const address of servers.addresses(canWait).toSorted((a, b) => rank(a) - rank(b))) {
        if (this.#closing.signal.aborted) break
        if (servers.addresses().includes(address) && (await this.#runStream(address))) break
      }
      if (this.#move !== undefined && this.#move !== previousMove) continue
      this.#endMove()
      this.#triedAt = clock.monotonic()
      this.#target.onDisconnected()
      this.#wake = new LightSignal()
      if (!this.#closing.signal.aborted) await servers.backOff(this.#failures++, this.#wake)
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
      id: randomUUID(),
      address,
      controller,
      statusCount: 0,
      status: { age: Infinity, next: rpc.timings.statusMs },
      lastLineAt: clock.monotonic(),
      hasIgnoredData: false,
      isSearching: false,
      returnAt: clock.monotonic() + fixedTimings.returnMs.min,
      isOverdue: false,
      barriers: new Map(),
    }
    this.#stream = stream
    this.#watchdog.watch(stream)
    this.#pendingAdds.clear()
    this.#pendingRemovals = []
    try {
      const request = { ...this.#encodeRequest(stream, this.#target.requests(), []), withStatus: true }
      const receive = (line: unknown): void => {
        this.#receive(stream, line)
      }
      await rpc.stream(address, viewMethods.stream, request, receive, controller.signal, {
        mayRetry: true,
        mayDefer: this.#options.mayDefer === true,
      })
    } catch (error) {
      if (!this.#closing.signal.aborted) {
        log.debug('view stream closed', { server: address, error: errorMessage(error) })
        if (isUnreachable(error)) servers.failed()
        else if (!controller.signal.aborted && servers.hasCurrent) this.#avoided = address
      }
    }
    // An older server sends no regular status (`next` is Infinity), so its data counts as current until the stream
    // ends.
    if (this.age === 0 && stream.status.next === Infinity) this.#currentAt = clock.monotonic()
    this.#watchdog.stop()
    for (const barrier of stream.barriers.values()) barrier.resolve(false)
    this.#stream = undefined
    return stream.statusCount > 0
  }

  #receive(stream: FeedStream, line: unknown): void {
    const now = this.#options.clock.monotonic()
    const wasCurrent = this.age === 0
    stream.lastLineAt = now
    stream.isOverdue = false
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
    // The first status arrives before the views, so it does not show that the cached views are current.
    if (!isFirst || isOlderServer || this.#currentAt === -Infinity)
      this.#currentAt = Math.max(this.#currentAt, now - status.age)
    if (!isFirst || isOlderServer) this.#failures = 0
    if (status.barrier !== undefined) stream.barriers.get(status.barrier)?.resolve(true)
    // After the first status, the stream is open. After the second, all views have arrived.
    if (isFirst) {
      this.#watchdog.watch(stream)
      this.#preferred = undefined
      if (this.#avoided === stream.address) this.#avoided = undefined
      void this.#flush()
    } else if (stream.statusCount === 2) this.#endMove()
    else if (status.age >= fixedTimings.staleAfterMs) void this.#leaveStaleServer(stream)
    else if (now >= stream.returnAt) void this.#returnToSelected(stream)
  }

  /**
   * Moves the stream to the selected server. New requests go there by themselves, but a stream never ends, so it would
   * stay on its current server.
   */
  async #returnToSelected(stream: FeedStream): Promise<void> {
    const { servers, clock } = this.#options
    const [selected = stream.address] = servers.addresses()
    if (selected === stream.address) return
    stream.returnAt = clock.monotonic() + fixedTimings.returnMs.min
    if ((await this.#findCurrent(stream, [selected])) === undefined) return
    // Readers do not notice the move. New barriers wait for it, and it starts only after the pending ones have ended.
    const move = (this.#move ??= deferred())
    await Promise.all([...stream.barriers.values()].map(({ promise }) => promise))
    if (this.#stream !== stream || this.#move !== move) return
    this.#preferred = selected
    stream.controller.abort()
  }

  /** The selector knows whether a server has a quorum, but not whether it reaches another datacenter. */
  async #leaveStaleServer(stream: FeedStream): Promise<void> {
    const others = this.#options.servers.addresses().filter(address => address !== stream.address)
    const current = await this.#findCurrent(stream, others)
    if (current === undefined || stream.status.age === 0) return
    this.#preferred = current
    stream.controller.abort()
  }

  /** Returns a server that is current and not busy, unless the stream has closed in the meantime. */
  async #findCurrent(stream: FeedStream, addresses: readonly string[]): Promise<string | undefined> {
    if (stream.isSearching) return undefined
    stream.isSearching = true
    const found = await findCurrentServer(this.#options, addresses)
    stream.isSearching = false
    return found === undefined || this.#stream !== stream || this.#options.rpc.health(found).isBusy ? undefined : found
  }

  #endMove(): void {
    this.#move?.resolve()
    this.#move = undefined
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
        await this.#options.rpc.call(stream.address, viewMethods.update, request, {
          signal: stream.controller.signal,
          timeout: this.#options.rpc.timings.patienceMs,
        })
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
    const barrier = ++this.#lastBarrierId
    const confirmed = deferred<boolean>()
    stream.barriers.set(barrier, confirmed)
    const request = { stream: stream.id, datacenter, barrier }
    rpc.call(stream.address, viewMethods.barrier, request, { timeout: barrierTimeoutMs }).catch((error: unknown) => {
      // An older server lacks this RPC. Its open stream then counts as the confirmation.
      confirmed.resolve(errorCode(error) === 'CLUSTER_UNKNOWN_METHOD')
    })
    const isConfirmed = await waitAtMost(clock, barrierTimeoutMs, confirmed.promise)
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
