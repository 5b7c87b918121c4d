import { EventEmitter } from 'node:events'
import type { Agent } from './agent.js'
import { BlockingQuery } from './blocking-query.js'
import { prefixPath, toEntry, type KeyValueEntry, type StoredEntry } from './key-entry.js'
import type { Warn } from './retries.js'
import { wait, WatchLoop, type WatchEvents } from './watch-loop.js'

export interface KeyWatchOptions {
  /** Stops the iteration. */
  readonly signal?: AbortSignal
  /** Lets any server respond, even without a quorum. The entries may then be old. */
  readonly stale?: boolean
}

/** Watches the keys with a prefix while it is being iterated. Emits `stale` and `fresh` like a service watch. */
export class KeyWatch extends EventEmitter<WatchEvents> {
  readonly #agent: Agent
  readonly #path: string
  readonly #signal: AbortSignal | undefined
  readonly #query: Record<string, string | undefined>
  readonly #loop: WatchLoop<KeyValueEntry>

  constructor(agent: Agent, prefix: string, { signal, stale = false }: KeyWatchOptions, warn: Warn) {
    super()
    this.#agent = agent
    this.#path = prefixPath(prefix)
    this.#signal = signal
    this.#query = { recurse: '', stale: stale ? '' : undefined }
    this.#loop = new WatchLoop(this, warn)
  }

  /**
   * Yields the current entries, then again after each change. Retries on failure.
   * @throws AgentError if the agent rejects the query before the first result
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<readonly KeyValueEntry[], void, undefined> {
    const query = new BlockingQuery<StoredEntry[]>(this.#agent, this.#path, { wait, query: this.#query })
    yield* this.#loop.run(query, entries => entries.map(toEntry), this.#signal)
  }
}
