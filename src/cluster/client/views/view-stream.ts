import type { Clock, Timer } from '../../../lib/async/clock.js'
import type { RpcSink } from '../../rpc/index.js'
import type { LiveView } from './live-view.js'
import { encodeAge } from '../../server-age.js'
import { viewKey, type StreamStatus, type ViewId, type ViewProtocol } from './view-messages.js'
import { TokenBucket, type RateLimit } from '../../../lib/async/token-bucket.js'

/** Delay in ms before retrying a change whose token could not be resolved. */
const retryMs = 1000

/** A view with subscribers. It is watched and built once for all of them. */
export interface SharedView {
  readonly key: string
  /** ACL fingerprint, equal for tokens that get the same results; '' if ACLs are disabled. */
  readonly aclFilter: string
  readonly view: LiveView
  readonly streams: Set<ViewStream>
  readonly gone: AbortController
}

interface ViewSubscription {
  readonly token: string
  /** The view state that the agent has; 0: none. */
  state: number
  /** Set if the stream is rate limited. */
  readonly allowance: TokenBucket | undefined
  /** Pending while a change waits for the rate limit or a retry. */
  later?: Timer | undefined
  /** Stops watching the permissions of the token. */
  unwatch?: (() => void) | undefined
}

/** The server side of one agent's stream: its subscriptions, and the changes that wait to be sent. */
export class ViewStream {
  readonly views = new Map<SharedView, ViewSubscription>()
  readonly #byName = new Map<string, SharedView>()
  readonly #sink: RpcSink
  readonly #clock: Clock
  readonly #rateLimit: RateLimit | undefined
  readonly #protocol: ViewProtocol
  readonly #isStillSeen: (live: SharedView, token: string) => Promise<boolean>
  readonly #waiting = new Set<SharedView>()
  readonly #id: string
  readonly #status: (() => StreamStatus) | undefined
  #reportedAge = 0
  #statusTimer: Timer | undefined
  #sending: Promise<void> | undefined
  #busy = false
  #closed = false

  constructor(
    sink: RpcSink,
    clock: Clock,
    {
      id,
      status,
      pace,
      protocol,
      isStillSeen,
    }: {
      readonly id: string
      /** Undefined if the agent has not requested status lines. */
      readonly status: (() => StreamStatus) | undefined
      readonly pace: RateLimit | undefined
      readonly protocol: ViewProtocol
      readonly isStillSeen: (live: SharedView, token: string) => Promise<boolean>
    },
  ) {
    this.#id = id
    this.#status = status
    this.#sink = sink
    this.#clock = clock
    this.#rateLimit = pace
    this.#protocol = protocol
    this.#isStillSeen = isStillSeen
  }

  /** Returns the subscribed view with this ID. */
  wanted(want: ViewId): SharedView | undefined {
    return this.#byName.get(viewKey(want))
  }

  /** Subscribes to a view. `state` is the state the agent already has; 0: none. */
  follow(live: SharedView, state: number, token: string): void {
    const allowance = this.#rateLimit && new TokenBucket(this.#rateLimit, this.#clock.monotonic())
    this.views.set(live, { state, allowance, token })
    this.#byName.set(viewKey(live.view.id), live)
  }

  drop(live: SharedView): void {
    this.views.get(live)?.later?.cancel()
    this.views.get(live)?.unwatch?.()
    this.views.delete(live)
    const name = viewKey(live.view.id)
    if (this.#byName.get(name) === live) this.#byName.delete(name)
  }

  /** Sends a view's latest state as soon as backpressure and the rate limit allow. */
  offer(live: SharedView): void {
    const followed = this.views.get(live)
    if (followed === undefined || followed.later !== undefined || followed.state === live.view.state) return
    const wait = followed.allowance?.take(this.#clock.monotonic()) ?? 0
    if (wait > 0) {
      followed.later = this.#clock.after(wait, () => {
        followed.later = undefined
        this.offer(live)
      })
      return
    }
    this.#waiting.add(live)
    if (!this.#busy) this.#sending = this.#send()
  }

  sendStatus(barrier?: number): void {
    const status = this.#status?.()
    this.#reportedAge = status?.age ?? 0
    this.#sink.send({ hello: this.#id, ...(status && { ...status, age: encodeAge(status.age), barrier }) })
  }

  /**
   * Sends the status immediately and then periodically. Skips it while changes are queued, since the agent would treat
   * its outdated views as current.
   */
  reportRegularly(): void {
    if (this.#status === undefined || this.#closed) return
    if (!this.#busy) this.sendStatus()
    this.#statusTimer = this.#clock.after(this.#busy ? 100 : this.#status().next, () => {
      this.reportRegularly()
    })
  }

  /** Confirms a barrier after the changes that are waiting to be sent. */
  async confirm(barrier: number): Promise<void> {
    await this.#sending
    if (!this.#closed) this.sendStatus(barrier)
  }

  /** Notifies the agent that a view is denied. */
  refuse({ kind, name, rights }: ViewId): void {
    this.#sink.send({ kind, name, rights, index: 0, refused: true })
  }

  close(): void {
    this.#closed = true
    this.#statusTimer?.cancel()
    this.#waiting.clear()
  }

  /** Whether a change may be sent. If the token cannot be resolved, schedules a retry. */
  async #maySend(live: SharedView, followed: ViewSubscription): Promise<boolean> {
    try {
      return await this.#isStillSeen(live, followed.token)
    } catch {
      followed.later ??= this.#clock.after(retryMs, () => {
        followed.later = undefined
        this.offer(live)
      })
      return false
    }
  }

  async #send(): Promise<void> {
    this.#busy = true
    for (const live of this.#waiting) {
      this.#waiting.delete(live)
      const has = this.views.get(live)
      if (this.#closed || has === undefined) continue
      if (live.aclFilter !== '' && !(await this.#maySend(live, has))) continue
      // The agent ignores older data from a stale server, so it must learn first that this one has caught up.
      if (this.#reportedAge > 0 && this.#status?.().age === 0) this.sendStatus()
      const lines = this.#protocol.lines(live.view, has.state)
      has.state = live.view.state
      let isTaken = true
      for (const line of lines) isTaken = this.#sink.sendLine(line)
      if (!isTaken) await this.#sink.drained()
    }
    this.#busy = false
  }
}
