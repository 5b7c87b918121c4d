import type { Clock } from '../../lib/async/clock.js'
import { FairQuota } from '../../lib/async/fair-quota.js'
import { runInSlices, type Work } from '../../lib/async/in-slices.js'
import { nextTurn } from '../../lib/async/next-turn.js'
import { MusterError } from '../../lib/errors.js'
import { aborted } from '../request/aborted.js'

const maxQueuedBytes = 256 * 1024 * 1024

/** The estimated memory of one item of a list, without the data that it shares with the catalog. */
export const itemBytes = { reference: 32, capturedKey: 100, decodedKey: 300 }

/** Who a response is built for. */
export interface Requester {
  /** The address of the client, or of the agent that forwarded the request. */
  readonly client: string | undefined
  readonly isClientWaiting: () => boolean
}

/** Bounds the memory that unfinished responses retain. One client gets at most half of it. */
export class QueueMemory {
  readonly #quota: FairQuota
  readonly #maxBytes: number
  #reservations = 0

  constructor(clock: Clock, maxBytes = maxQueuedBytes) {
    this.#quota = new FairQuota(clock, maxBytes)
    this.#maxBytes = maxBytes
  }

  /**
   * Returns a function that releases the bytes. If nothing else is reserved, any size fits.
   * @throws MusterError HTTP_BUSY (503)
   */
  reserve(client: string | undefined, bytes: number): () => void {
    if (bytes === 0) return () => undefined
    const caller = client ?? ''
    if (this.#reservations === 0) this.#quota.add(caller, bytes)
    else if (!this.#quota.take(caller, bytes))
      throw new MusterError('HTTP_BUSY', 'too many large responses are waiting to be built; try again', {
        status: 503,
        hint: `they may retain ${this.#maxBytes} bytes, and those of one address half of that; send fewer large reads at once, or read less in each`,
      })
    this.#reservations++
    return () => {
      this.#reservations--
      this.#quota.release(caller, bytes)
    }
  }
}

/** Runs the work of one response at a time, in slices, and ends it when no client is waiting for it. */
export class WorkQueue {
  readonly #memory: QueueMemory
  readonly #pause: () => Promise<void> | undefined
  /** Resolves when the last work in the queue has ended. */
  #last: Promise<unknown> | undefined

  /** @param pause returns a promise while no work may start */
  constructor(memory: QueueMemory, pause: () => Promise<void> | undefined = () => undefined) {
    this.#memory = memory
    this.#pause = pause
  }

  get isBusy(): boolean {
    return this.#last !== undefined || this.#pause() !== undefined
  }

  /**
   * Work that need not wait, and fits into one slice, returns its result at once.
   * @param bytes the memory that the work retains while it waits
   * @throws MusterError HTTP_BUSY (503), HTTP_ABORTED, and whatever the work throws
   */
  run<Result>(work: Work<Result>, { client, isClientWaiting }: Requester, bytes: number): Result | Promise<Result> {
    const start = () => runInSlices(whileClientWaits(work, isClientWaiting))
    if (!this.isBusy) {
      const result = start()
      return result instanceof Promise ? this.#append(result) : result
    }
    const release = this.#reserve(work, client, bytes)
    const afterOthers = async (): Promise<Result> => {
      await this.#last
      if (isClientWaiting()) await (this.#pause() ?? nextTurn())
      return start()
    }
    return this.#append(afterOthers().finally(release))
  }

  #reserve(work: Work<unknown>, client: string | undefined, bytes: number): () => void {
    try {
      return this.#memory.reserve(client, bytes)
    } catch (error) {
      // Work that has started must run its `finally` blocks.
      work.return(undefined)
      throw error
    }
  }

  #append<Result>(result: Promise<Result>): Promise<Result> {
    const onEnded = (): void => {
      if (this.#last === last) this.#last = undefined
    }
    const last = result.then(onEnded, onEnded)
    this.#last = last
    return result
  }
}

function* whileClientWaits<Result>(work: Work<Result>, isClientWaiting: () => boolean): Work<Result> {
  for (;;) {
    const step = isClientWaiting() ? work.next() : work.throw(aborted('no client is waiting for the response'))
    if (step.done === true) return step.value
    yield
  }
}
