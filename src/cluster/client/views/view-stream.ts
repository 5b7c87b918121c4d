import type { Clock, Timer } from '../../../lib/async/clock.js'
import type { RpcSink } from '../../rpc/index.js'
import type { LiveView } from './live-view.js'
import { encodeAge } from '../../server-age.js'
import { encodeDeniedView, viewKey, type StreamStatus, type ViewId } from './view-messages.js'
import { TokenBucket, type RateLimit } from '../../../lib/async/token-bucket.js'

/** Delay in ms before retrying a change whose token could not be resolved. */
const retryMs = 1000

/** A view with subscribers. It is watched and built once for all of them. */
export interface SharedView {
  readonly key: string
  /** ACL fingerprint, equal for tokens that get the same results; '' if ACLs are disabled. */
  readonly aclFingerprint: string
  readonly view: LiveView
  readonly streams: Set<ViewStream>
  readonly closed: AbortController
}

interface ViewSubscription {
  readonly token: string
  /** The version of the view that the agent has; 0: none. */
  version: number
  /** Set if the stream is rate limited. */
  readonly rateLimiter: TokenBucket | undefined
  /** Pending while a change waits for the rate limit or a retry. */
  retryTimer?: Timer | undefined
  /** Stops watching the permissions of the token. */
  unwatch?: (() => void) | undefined
}

interface ViewStreamDeps {
  readonly id: string
  readonly sink: RpcSink
  readonly status: () => StreamStatus
  readonly rateLimit: RateLimit | undefined
  readonly isStillAuthorized: (shared: SharedView, token: string) => Promise<boolean>
  readonly clock: Clock
}

/** The server side of one agent's stream: its subscriptions, and the changes that wait to be sent. */
export class ViewStream {
  readonly views = new Map<SharedView, ViewSubscription>()
  readonly #byName = new Map<string, SharedView>()
  readonly #deps: ViewStreamDeps
  readonly #pending = new Set<SharedView>()
  #reportedAge = 0
  #statusTimer: Timer | undefined
  #sending: Promise<void> | undefined
  #isSending = false
  #closed = false

  constructor(deps: ViewStreamDeps) {
    this.#deps = deps
  }

  get isClosed(): boolean {
    return this.#closed
  }

  /** Returns the subscribed view with this ID. */
  find(viewId: ViewId): SharedView | undefined {
    return this.#byName.get(viewKey(viewId))
  }

  /** Subscribes to a view. `version` is the one that the agent already has; 0: none. */
  subscribe(shared: SharedView, version: number, token: string): void {
    const rateLimiter = this.#deps.rateLimit && new TokenBucket(this.#deps.rateLimit, this.#deps.clock.monotonic())
    this.views.set(shared, { version, rateLimiter, token })
    this.#byName.set(viewKey(shared.view.id), shared)
  }

  /** Unsubscribes from a view. */
  drop(shared: SharedView): void {
    this.views.get(shared)?.retryTimer?.cancel()
    this.views.get(shared)?.unwatch?.()
    this.views.delete(shared)
    const name = viewKey(shared.view.id)
    if (this.#byName.get(name) === shared) this.#byName.delete(name)
  }

  /** Sends a view's latest version as soon as backpressure and the rate limit allow. */
  sendLatest(shared: SharedView): void {
    const subscription = this.views.get(shared)
    if (
      subscription === undefined
      || subscription.retryTimer !== undefined
      || subscription.version === shared.view.version
    )
      return
    const wait = subscription.rateLimiter?.take(this.#deps.clock.monotonic()) ?? 0
    if (wait > 0) {
      this.#sendLater(shared, subscription, wait)
      return
    }
    this.#pending.add(shared)
    if (!this.#isSending) this.#sending = this.#send()
  }

  /** Sends a status line, marked on the wire by the field `hello`. `barrier` is the number of a barrier to confirm. */
  sendStatus(barrier?: number): void {
    const status = this.#deps.status()
    this.#reportedAge = status.age
    this.#deps.sink.send({ hello: this.#deps.id, ...status, age: encodeAge(status.age), barrier })
  }

  /**
   * Sends the status immediately and then periodically. Skips it while changes are queued, since the agent would treat
   * its outdated views as current.
   */
  startStatusReports(): void {
    if (this.#closed) return
    if (!this.#isSending) this.sendStatus()
    this.#statusTimer = this.#deps.clock.after(this.#isSending ? 100 : this.#deps.status().next, () => {
      this.startStatusReports()
    })
  }

  /** Waits until the queued changes are sent, then confirms the barrier with this number in a status line. */
  async confirm(barrier: number): Promise<void> {
    await this.#sending
    if (!this.#closed) this.sendStatus(barrier)
  }

  /** Notifies the agent that a view is denied. */
  deny(id: ViewId): void {
    this.#deps.sink.send(encodeDeniedView(id))
  }

  close(): void {
    this.#closed = true
    this.#statusTimer?.cancel()
    this.#pending.clear()
  }

  /** Whether a change may be sent. If the token cannot be resolved, schedules a retry. */
  async #maySend(shared: SharedView, subscription: ViewSubscription): Promise<boolean> {
    try {
      return await this.#deps.isStillAuthorized(shared, subscription.token)
    } catch {
      this.#sendLater(shared, subscription, retryMs)
      return false
    }
  }

  #sendLater(shared: SharedView, subscription: ViewSubscription, ms: number): void {
    subscription.retryTimer ??= this.#deps.clock.after(ms, () => {
      subscription.retryTimer = undefined
      this.sendLatest(shared)
    })
  }

  async #send(): Promise<void> {
    this.#isSending = true
    for (const shared of this.#pending) {
      this.#pending.delete(shared)
      const subscription = this.views.get(shared)
      if (this.#closed || subscription === undefined) continue
      if (shared.aclFingerprint !== '' && !(await this.#maySend(shared, subscription))) continue
      // The agent ignores older data from a stale server, so it must learn first that this one has caught up.
      if (this.#reportedAge > 0 && this.#deps.status().age === 0) this.sendStatus()
      const lines = shared.view.linesAfter(subscription.version)
      subscription.version = shared.view.version
      let hasCapacity = true
      for (const line of lines) hasCapacity = this.#deps.sink.sendLine(line)
      if (!hasCapacity) await this.#deps.sink.drained()
    }
    this.#isSending = false
  }
}
