import type { Clock } from '../../lib/async/clock.js'
import { deferred, type Deferred } from '../../lib/async/deferred.js'
import { nextTurn } from '../../lib/async/next-turn.js'

const maxInProgress = 2
/** A request counts as in progress for at most this many milliseconds, so that slow ones do not stop the queue. */
const maxProgressMs = 10

/** Starts a request, and calls `done` when it has a response or only waits for a change. */
export type ThrottledRequest = (done: () => void) => void

/**
 * Starts requests one in each turn of the event loop, and only a few at once. Any other request then waits for at most
 * these, instead of for one on each of their connections.
 */
export class Throttle {
  readonly #clock: Clock
  readonly #queues = {
    essential: new Set<ThrottledRequest>(),
    blocking: new Set<ThrottledRequest>(),
    other: new Set<ThrottledRequest>(),
  }
  #inProgress = 0
  #finished: Deferred<void> | undefined
  #isRunning = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get waiting(): number {
    return this.#queues.essential.size + this.#queues.blocking.size + this.#queues.other.size
  }

  /** Essential requests go first. The other kinds alternate, since a caller may send thousands of blocking queries. */
  add(request: ThrottledRequest, kind: 'essential' | 'blocking' | 'other'): void {
    this.#queues[kind].add(request)
    if (!this.#isRunning) void this.#run()
  }

  async #run(): Promise<void> {
    const { essential, blocking, other } = this.#queues
    const alternating = [blocking, other]
    this.#isRunning = true
    while (this.waiting > 0) {
      while (this.#inProgress >= maxInProgress) await (this.#finished = deferred()).promise
      const queue = [essential, ...alternating.reverse()].find(({ size }) => size > 0) ?? other
      const [request] = queue
      if (request !== undefined && queue.delete(request)) this.#start(request)
      await nextTurn()
    }
    this.#isRunning = false
  }

  #start(request: ThrottledRequest): void {
    let isDone = false
    const done = (): void => {
      if (isDone) return
      isDone = true
      timer.cancel()
      this.#inProgress--
      this.#finished?.resolve()
    }
    const timer = this.#clock.after(maxProgressMs, done)
    this.#inProgress++
    request(done)
  }
}
