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
  readonly #queues = { essential: new Set<ThrottledRequest>(), other: new Set<ThrottledRequest>() }
  #inProgress = 0
  #finished: Deferred<void> | undefined
  #isRunning = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get waiting(): number {
    return this.#queues.essential.size + this.#queues.other.size
  }

  /** @param isEssential whether the request goes ahead of those that are not */
  add(request: ThrottledRequest, isEssential: boolean): void {
    this.#queues[isEssential ? 'essential' : 'other'].add(request)
    if (!this.#isRunning) void this.#run()
  }

  async #run(): Promise<void> {
    const { essential, other } = this.#queues
    this.#isRunning = true
    while (this.waiting > 0) {
      while (this.#inProgress >= maxInProgress) await (this.#finished = deferred()).promise
      const queue = essential.size > 0 ? essential : other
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
