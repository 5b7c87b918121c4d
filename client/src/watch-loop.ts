import type { EventEmitter } from 'node:events'
import { AgentError, withContext } from './agent-error.js'
import type { BlockingQuery } from './blocking-query.js'
import { pause, type Background } from './pause.js'
import { Retries, type Warn } from './retries.js'

/** Blocking query wait time of a watch, in seconds. A hung agent is detected about a second after that. */
export const wait = 3

export interface WatchEvents {
  stale: [error: AgentError]
  fresh: []
}

/** The state and the retries of a watch. A failure becomes a `stale` event, or a warning if nothing listens. */
export class WatchLoop<Item> {
  readonly #events: EventEmitter<WatchEvents>
  readonly #warn: Warn
  readonly #background: Background
  #items: readonly Item[] | undefined
  #stale = false

  constructor(events: EventEmitter<WatchEvents>, warn: Warn, background: Background = {}) {
    this.#events = events
    this.#warn = warn
    this.#background = background
  }

  get items(): readonly Item[] {
    return this.#items ?? []
  }

  get stale(): boolean {
    return this.#stale
  }

  /**
   * Yields each result of the query that differs from the previous result, until the signal aborts.
   * @throws AgentError if the agent rejects the query before the first result
   */
  async *run<Entry>(
    query: BlockingQuery<Entry[]>,
    toItems: (entries: readonly Entry[]) => readonly Item[],
    signal: AbortSignal | undefined,
  ): AsyncGenerator<readonly Item[], void, undefined> {
    const retries = new Retries(this.#markStale)
    let lastYielded: string | undefined
    for (;;) {
      try {
        const { body = [], staleReason } = await query.next(signal)
        this.#items = toItems(body)
        if (staleReason === undefined) {
          this.#markFresh()
          retries.succeeded()
        } else {
          // No pause is needed, because the next query blocks.
          retries.failed(staleReason)
        }
      } catch (error) {
        if (signal?.aborted === true) return
        if (!(error instanceof AgentError) || (error.refused && this.#items === undefined)) throw error
        await pause(retries.failed(error), signal, this.#background)
        continue
      }
      const text = JSON.stringify(this.#items)
      if (text !== lastYielded) yield this.items
      lastYielded = text
    }
  }

  #markFresh(): void {
    if (!this.#stale) return
    this.#stale = false
    this.#events.emit('fresh')
  }

  /** `stale` and `fresh` alternate, so a second reason during one outage is a warning. */
  readonly #markStale = (error: AgentError): void => {
    const wasStale = this.#stale
    this.#stale = true
    if (wasStale || !this.#events.emit('stale', error))
      this.#warn(withContext('a watch is waiting for the agent', error))
  }
}
