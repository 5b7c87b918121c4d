import type { CatalogReads, Topic } from '../catalog/index.js'
import type { Clock } from '../lib/async/clock.js'
import { deferred, type Deferred } from '../lib/async/deferred.js'
import { pause } from '../lib/async/pause.js'
import { waitAtMost } from '../lib/async/wait-at-most.js'

/** Minimum milliseconds before a change in the catalog starts another round, since it may change all the time. */
const minPauseMs = 200
/** Maximum milliseconds between rounds, which also reread the secret files of tokens. */
const maxPauseMs = 60_000

interface RoundLoopDeps {
  readonly catalog: Pick<CatalogReads, 'wait'>
  readonly clock: Clock
  /** Must not be empty. */
  readonly topics: () => readonly Topic[]
  /** Resolves to whether nothing is left to do for now. Never rejects. */
  readonly round: () => Promise<boolean>
}

/** Runs one round at a time: on request, after a topic has advanced, and when a round has asked for it. */
export class RoundLoop {
  readonly #deps: RoundLoopDeps
  readonly #waiters = new Set<Deferred<true>>()
  #requested = deferred()
  #isClosed = false
  /** Counts the requests. The start is the first one. */
  #requests = 1
  #completedRequests = 0
  #due = 0
  #pauseMs = minPauseMs

  constructor(deps: RoundLoopDeps) {
    this.#deps = deps
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Whether a round that started after the last request has left nothing to do. */
  get isCurrent(): boolean {
    return this.#completedRequests === this.#requests
  }

  async run(): Promise<void> {
    const { catalog, clock, topics, round } = this.#deps
    while (!this.#isClosed) {
      const { promise: requested } = (this.#requested = deferred())
      const seen = topics().map(topic => ({ topic, index: topic.index }))
      const waiters = [...this.#waiters]
      this.#due = clock.monotonic() + maxPauseMs
      const requests = this.#requests
      if (await round()) {
        this.#completedRequests = requests
        for (const waiter of waiters) waiter.resolve(true)
      }
      const next = new AbortController()
      const { signal } = next
      const changed = pause(clock, this.#pauseMs, signal).then(() => {
        const waitMs = Math.max(0, this.#due - clock.monotonic())
        return Promise.race(seen.map(({ topic, index }) => catalog.wait(topic, index, waitMs, signal)))
      })
      await Promise.race([requested, changed])
      next.abort()
    }
  }

  request(): void {
    this.#requests++
    this.#requested.resolve()
  }

  /**
   * Requests a round, and waits at most `ms`. Resolves to true if a round that started after this call has left nothing
   * to do.
   */
  async settle(ms: number): Promise<boolean> {
    const waiter = deferred<true>()
    this.#waiters.add(waiter)
    this.request()
    const isSettled = await waitAtMost(this.#deps.clock, ms, waiter.promise)
    this.#waiters.delete(waiter)
    return isSettled === true
  }

  /** Called by a round that needs another one within `ms`. */
  repeatIn(ms: number): void {
    this.#due = Math.min(this.#due, this.#deps.clock.monotonic() + ms)
  }

  /** Whether a monotonic time has passed. If not, another round runs then. */
  hasPassed(at: number): boolean {
    const waitMs = at - this.#deps.clock.monotonic()
    if (waitMs > 0) this.repeatIn(waitMs)
    return waitMs <= 0
  }

  /** Called by a round that blocked the event loop for `ms`, to limit the share of time that rounds take. */
  charge(ms: number): void {
    this.#pauseMs = Math.max(minPauseMs, 20 * ms)
  }

  close(): void {
    this.#isClosed = true
    this.request()
  }
}
