import type { Topic } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { FanOutPacer, minPacedReceivers } from '../../lib/async/fan-out-pacer.js'
import { TurnQueue } from '../../lib/async/turn-queue.js'

/** For the queries of different topics, which one write can end together, as when it deletes a prefix. */
const responsesPerTurn = 128

/** Paces the responses to blocking queries if many of them end at once. */
export class WatcherPacing {
  readonly #clock: Clock
  readonly #turns = new TurnQueue(responsesPerTurn)
  readonly #topics = new Map<Topic, { count: number; pacer: FanOutPacer<() => void> | undefined }>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Resolves when a blocking query may get its response.
   * @param blocking its wait for a change; undefined if the topic has changed since `index` already
   */
  async wait(topic: Topic, index: number, blocking: Promise<void> | undefined): Promise<void> {
    const watchers = this.#topics.get(topic) ?? { count: 0, pacer: undefined }
    if (watchers.count++ === 0) this.#topics.set(topic, watchers)
    try {
      if (blocking !== undefined) await blocking
      if (watchers.count < minPacedReceivers || topic.index <= index) {
        await this.#turns.wait()
        return
      }
      const pacer = (watchers.pacer ??= new FanOutPacer(this.#clock, call))
      await new Promise<void>(resolve => {
        pacer.add(resolve)
      })
    } finally {
      if (--watchers.count === 0) this.#topics.delete(topic)
    }
  }
}

function call(resolve: () => void): void {
  resolve()
}
