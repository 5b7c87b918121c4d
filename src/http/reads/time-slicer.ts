export interface SlicedWork {
  /** Runs for about `limit` microseconds and returns the time used. An exception ends the task. */
  advance(limit: number): number
  readonly done: boolean
}

/** Time budget per event loop turn, in microseconds. */
const perTurn = 5_000

interface QueuedTask {
  readonly work: SlicedWork
  readonly resolve: () => void
  readonly reject: (reason: unknown) => void
}

/**
 * Time-slices tasks of any length. Each event loop turn runs at most a few milliseconds of work, so that sockets are
 * served in between and no task waits for another to finish. Short tasks complete immediately.
 */
export class TimeSlicer {
  readonly #nextTurn: (run: () => void) => void
  readonly #fresh: QueuedTask[] = []
  readonly #started: QueuedTask[] = []
  #freshIsNext = true
  #left = perTurn
  #isScheduled = false

  /** @param nextTurn schedules a callback after pending I/O */
  constructor(nextTurn: (run: () => void) => void = setImmediate) {
    this.#nextTurn = nextTurn
  }

  /** Resolves when the task is done, or rejects with its exception. */
  run(work: SlicedWork): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#fresh.push({ work, resolve, reject })
      this.#continue()
    })
  }

  #continue(): void {
    while (this.#left > 0) {
      const next = this.#next()
      if (next === undefined) break
      this.#slice(next)
    }
    if (this.#isScheduled || this.#left === perTurn) return
    this.#isScheduled = true
    this.#nextTurn(() => {
      this.#isScheduled = false
      this.#left = perTurn
      this.#continue()
    })
  }

  /** Alternates between new and continued work, so that neither starves the other. */
  #next(): QueuedTask | undefined {
    const [first, second] = this.#freshIsNext ? [this.#fresh, this.#started] : [this.#started, this.#fresh]
    this.#freshIsNext = !this.#freshIsNext
    return first.shift() ?? second.shift()
  }

  #slice(next: QueuedTask): void {
    try {
      this.#left -= Math.max(1, next.work.advance(this.#left))
    } catch (error) {
      this.#left--
      next.reject(error)
      return
    }
    if (next.work.done) next.resolve()
    else this.#started.push(next)
  }
}
