import { randomUUID } from 'node:crypto'
import { closingController } from '../../../lib/async/closing-controller.js'
import { errorMessage } from '../../../lib/errors.js'
import { isUnreachable } from '../../rpc/index.js'
import { findCurrentServer } from '../../server-age.js'
import { fixedTimings } from '../../timings.js'
import { FeedBarriers } from './feed-barriers.js'
import { FeedSubscriptions } from './feed-subscriptions.js'
import { StreamWatchdog, type WatchedStream } from './stream-watchdog.js'
import { viewMethods, type StreamStatus, type ViewSubscriptionRequest, type ViewUpdate } from './view-messages.js'
import type { ViewsOptions } from './views-types.js'
import { LightSignal } from '../../../lib/async/light-signal.js'

/*
 * The receiving end of the view stream.
 */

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
  /** Whether the cache has ignored an update. The stream is then reopened once its server is current again. */
  hasIgnoredData: boolean
  /** Whether a search for a server with current data is running. */
  isSearching: boolean
  /** When the stream may next move to the selected server, in monotonic ms. */
  returnAt: number
}

/**
 * A planned move to the selected server. Readers do not notice it: it has no backoff, and new barriers wait for it. It
 * is `leaving` until the previous stream has closed, and `arriving` until the new stream has all views or none opens.
 */
type Move = 'none' | 'leaving' | 'arriving'

/**
 * Streams views from one server at a time, and tracks the age of the data. `#run` repeats these steps for as long as
 * there are views: try the servers in turn until a stream opens, receive until it closes, and back off.
 *
 * If the server stops responding, the stream stays open at first. The watchdog makes the selector check the server, and
 * later sets the stream's `isOverdue`: `age` then grows, and `onDisconnected` is called. When the selector switches to
 * another server, it interrupts the stream. The feed backs off, and opens a new stream that requests all views again.
 *
 * If the server closes the stream, the feed backs off in the same way. If a stream cannot open, the feed tries the next
 * server at once. The cache retains its data throughout.
 */
export class ViewFeed {
  readonly #options: ViewsOptions
  readonly #target: FeedTarget
  readonly #watchdog: StreamWatchdog
  readonly #subscriptions: FeedSubscriptions
  readonly #barriers: FeedBarriers
  readonly #closing = closingController()
  #isRunning = false
  #stream: FeedStream | undefined
  /** When the data was last known to be current, in monotonic ms. -Infinity makes its age infinite. */
  #currentAt = -Infinity
  /** The server to try first. */
  #preferred: string | undefined
  /** The server to try last. */
  #avoided: string | undefined
  #move: Move = 'none'
  /** The backoffs since a stream last delivered all views. */
  #failures = 0
  /** Set while the feed backs off. */
  #backoff: { readonly since: number; readonly ended: LightSignal } | undefined

  constructor(options: ViewsOptions, target: FeedTarget) {
    this.#options = options
    this.#target = target
    this.#watchdog = new StreamWatchdog(options, () => {
      target.onDisconnected()
    })
    this.#subscriptions = new FeedSubscriptions(options, () => this.#stream)
    this.#barriers = new FeedBarriers(options, () => this.#stream)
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
    this.#subscriptions.add(request)
    if (this.#isRunning) void this.#subscriptions.send()
    else void this.#run()
  }

  /** Unsubscribes from a view. */
  remove(request: ViewSubscriptionRequest): void {
    this.#subscriptions.remove(request)
    if (this.#stream !== undefined) void this.#subscriptions.send()
  }

  /** Ends the retry delay for a waiting query, unless no server is current. */
  retryNow(): void {
    const { servers, clock } = this.#options
    if (this.#backoff === undefined || !servers.hasCurrent) return
    if (clock.monotonic() - this.#backoff.since >= fixedTimings.minBackoffMs) this.#backoff.ended.abort()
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
    return this.#barriers.request()
  }

  close(): void {
    this.#closing.abort()
    this.#backoff?.ended.abort()
    this.reopen()
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    while (!this.#closing.signal.aborted && !this.#target.isEmpty()) {
      await this.#streamFromAnyServer()
      if (this.#move === 'leaving') {
        this.#move = 'arriving'
        continue
      }
      this.#endMove()
      this.#target.onDisconnected()
      await this.#backOff()
    }
    this.#endMove()
    if (this.#target.isEmpty()) this.#currentAt = -Infinity
    this.#isRunning = false
  }

  /** Resolves when a stream has opened and closed again, or no server is left to try. */
  async #streamFromAnyServer(): Promise<void> {
    const { servers, mayDefer = false } = this.#options
    if (servers.addresses().length === 0 && !servers.isDown) await servers.recheck()
    const canWait = mayDefer && this.#preferred === undefined && this.#avoided === undefined
    const rank = (address: string): number => (address === this.#preferred ? -1 : Number(address === this.#avoided))
    for (const address of servers.addresses(canWait).toSorted((a, b) => rank(a) - rank(b))) {
      if (this.#closing.signal.aborted) return
      if (servers.addresses().includes(address) && (await this.#runStream(address))) return
    }
  }

  async #backOff(): Promise<void> {
    const { servers, clock } = this.#options
    if (this.#closing.signal.aborted) return
    this.#backoff = { since: clock.monotonic(), ended: new LightSignal() }
    await servers.backOff(this.#failures++, this.#backoff.ended)
    this.#backoff = undefined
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
    }
    this.#stream = stream
    this.#watchdog.watch(stream)
    try {
      const request = this.#subscriptions.restart(stream, this.#target.requests())
      const receive = (line: unknown): void => {
        this.#receive(stream, viewMethods.stream.readResponse(line))
      }
      await rpc.stream(address, viewMethods.stream.name, request, receive, controller.signal, {
        mayRetry: true,
        mayDefer: this.#options.mayDefer === true,
      })
    } catch (error) {
      if (!this.#closing.signal.aborted) {
        log.debug('view stream closed', { server: address, error: errorMessage(error) })
        if (isUnreachable(error)) servers.failed()
        // The server has rejected the stream, or the selector has interrupted it.
        else if (!controller.signal.aborted && servers.hasCurrent) this.#avoided = address
      }
    }
    this.#watchdog.stop()
    this.#barriers.failPending()
    this.#stream = undefined
    return stream.statusCount > 0
  }

  #receive(stream: FeedStream, line: StreamStatus | ViewUpdate): void {
    const now = this.#options.clock.monotonic()
    const wasCurrent = this.age === 0
    stream.lastLineAt = now
    stream.isOverdue = false
    if ('age' in line) {
      this.#onStatus(stream, line, now)
      return
    }
    const { age } = stream.status
    if (wasCurrent) this.#currentAt = now
    if (!this.#target.apply(line, age > 0)) stream.hasIgnoredData = true
    else if (age > 0) this.#currentAt = Math.min(this.#currentAt, now - age)
  }

  #onStatus(stream: FeedStream, status: StreamStatus, now: number): void {
    const isFirst = stream.statusCount++ === 0
    stream.status = status
    if (status.age === 0 && stream.hasIgnoredData) {
      stream.controller.abort()
      return
    }
    // The first status arrives before the views, so it does not show that the cached views are current.
    if (!isFirst || this.#currentAt === -Infinity) this.#currentAt = Math.max(this.#currentAt, now - status.age)
    if (!isFirst) this.#failures = 0
    if (status.barrier !== undefined) this.#barriers.confirm(status.barrier)
    // After the first status, the stream is open. After the second, all views have arrived.
    if (isFirst) {
      this.#watchdog.watch(stream)
      this.#preferred = undefined
      if (this.#avoided === stream.address) this.#avoided = undefined
      void this.#subscriptions.send()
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
    if (this.#move === 'none') this.#move = 'leaving'
    await this.#barriers.hold()
    if (this.#stream !== stream) return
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
    this.#move = 'none'
    this.#barriers.release()
  }
}
