import type { Topic } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { FanOutPacer, minPacedReceivers } from '../../lib/async/fan-out-pacer.js'

/** Paces the responses to the blocking queries of a topic that has many of them. */
export class WatcherPacing {
  readonly #clock: Clock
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
      if (watchers.count < minPacedReceivers || topic.index <= index) return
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
