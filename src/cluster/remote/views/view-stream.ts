import type { Clock, Timer } from '../../../common/clock.js'
import type { RpcSink } from '../../../rpc/index.js'
import type { LiveView } from './live-view.js'
import { viewKey, type ViewId, type ViewProtocol } from './view-messages.js'
import { Allowance, type ViewPace } from './view-pace.js'

/** Milliseconds until a change is offered again whose token could not be resolved. */
const retryMs = 1000

/** A view that agents want. It is waited for and built once for all of them. */
export interface Live {
  readonly key: string
  /** The same for all tokens that get the same results; '' where access control is off. */
  readonly sight: string
  readonly view: LiveView
  readonly streams: Set<Stream>
  readonly gone: AbortController
}

/** A view of one stream. */
interface Followed {
  readonly token: string
  /** The state of it that the agent has; 0: none. */
  state: number
  /** Given where changes are told at a pace. */
  readonly allowance: Allowance | undefined
  /** Runs while a change waits for the pace to allow it. */
  later?: Timer | undefined
  /** Stops watching the permissions of the token. */
  unwatch?: (() => void) | undefined
}

/** One agent's stream. */
export class Stream {
  readonly views = new Map<Live, Followed>()
  readonly #byName = new Map<string, Live>()
  readonly #sink: RpcSink
  readonly #clock: Clock
  readonly #pace: ViewPace | undefined
  readonly #protocol: ViewProtocol
  readonly #isStillSeen: (live: Live, token: string) => Promise<boolean>
  readonly #waiting = new Set<Live>()
  #busy = false
  #closed = false

  constructor(
    sink: RpcSink,
    clock: Clock,
    {
      pace,
      protocol,
      isStillSeen,
    }: {
      readonly pace: ViewPace | undefined
      readonly protocol: ViewProtocol
      readonly isStillSeen: (live: Live, token: string) => Promise<boolean>
    },
  ) {
    this.#sink = sink
    this.#clock = clock
    this.#pace = pace
    this.#protocol = protocol
    this.#isStillSeen = isStillSeen
  }

  /** The view that the agent has under this name. */
  wanted(want: ViewId): Live | undefined {
    return this.#byName.get(viewKey(want))
  }

  /** Takes a view of which the agent has a state; 0: none. */
  follow(live: Live, state: number, token: string): void {
    const allowance = this.#pace && new Allowance(this.#pace, this.#clock.monotonic())
    this.views.set(live, { state, allowance, token })
    this.#byName.set(viewKey(live.view.id), live)
  }

  drop(live: Live): void {
    this.views.get(live)?.later?.cancel()
    this.views.get(live)?.unwatch?.()
    this.views.delete(live)
    const name = viewKey(live.view.id)
    if (this.#byName.get(name) === live) this.#byName.delete(name)
  }

  /** Sends what a view has become: at once, when what was sent before has gone out, or when the pace allows it. */
  offer(live: Live): void {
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
    if (!this.#busy) void this.#send()
  }

  /** Tells the agent that it cannot have a view. */
  refuse({ kind, name, rights }: ViewId): void {
    this.#sink.send({ kind, name, rights, index: 0, refused: true })
  }

  close(): void {
    this.#closed = true
    this.#waiting.clear()
  }

  /** Whether a change may be sent. While nobody can tell what the token may see, the change waits. */
  async #mayGo(live: Live, followed: Followed): Promise<boolean> {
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
      if (live.sight !== '' && !(await this.#mayGo(live, has))) continue
      const lines = this.#protocol.lines(live.view, has.state)
      has.state = live.view.state
      let isTaken = true
      for (const line of lines) isTaken = this.#sink.sendLine(line)
      if (!isTaken) await this.#sink.drained()
    }
    this.#busy = false
  }
}
