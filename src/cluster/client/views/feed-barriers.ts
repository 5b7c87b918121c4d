import { deferred, type Deferred } from '../../../lib/async/deferred.js'
import { waitAtMost } from '../../../lib/async/wait-at-most.js'
import { fixedTimings } from '../../timings.js'
import type { WatchedStream } from './stream-watchdog.js'
import { viewMethods } from './view-messages.js'
import type { ViewsOptions } from './views-types.js'

/** How long a barrier may take, in ms. Shorter than resolver timeouts. */
const barrierTimeoutMs = 2000

/** Requests the barriers of a feed, one at a time. */
export class FeedBarriers {
  readonly #options: ViewsOptions
  readonly #stream: () => WatchedStream | undefined
  #lastId = 0
  #last: Promise<boolean> = Promise.resolve(true)
  #next: Promise<boolean> | undefined
  /** Set while the barrier `#lastId` awaits its confirmation. */
  #pending: Deferred<boolean> | undefined
  #hold: Deferred<void> | undefined

  constructor(options: ViewsOptions, stream: () => WatchedStream | undefined) {
    this.#options = options
    this.#stream = stream
  }

  /** Resolves to whether the server has confirmed a barrier. Callers that arrive during one share the next. */
  request(): Promise<boolean> {
    this.#next ??= this.#last.then(() => {
      this.#next = undefined
      this.#last = this.#send()
      return this.#last
    })
    return this.#next
  }

  confirm(id: number): void {
    if (id === this.#lastId) this.#pending?.resolve(true)
  }

  failPending(): void {
    this.#pending?.resolve(false)
  }

  /** Makes new barriers wait for `release`. Resolves when the pending barrier has ended. */
  async hold(): Promise<void> {
    this.#hold ??= deferred()
    await this.#pending?.promise
  }

  release(): void {
    this.#hold?.resolve()
    this.#hold = undefined
  }

  async #send(): Promise<boolean> {
    const { rpc, clock, datacenter = '' } = this.#options
    if (this.#hold !== undefined) await this.#hold.promise
    const stream = this.#stream()
    if (stream === undefined || stream.status.age >= fixedTimings.staleAfterMs) return false
    const confirmed = deferred<boolean>()
    this.#pending = confirmed
    const request = { stream: stream.id, datacenter, barrier: ++this.#lastId }
    viewMethods.barrier.call(rpc, stream.address, request, { timeout: barrierTimeoutMs }).catch(() => {
      confirmed.resolve(false)
    })
    const isConfirmed = await waitAtMost(clock, barrierTimeoutMs, confirmed.promise)
    this.#pending = undefined
    return isConfirmed === true
  }
}
