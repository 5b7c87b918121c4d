import type { Agent } from './agent.js'
import { valueProblem, warningOnce, type WarnOnce } from './arguments.js'
import { keyPath, prefixPath, toEntry, type KeyValueEntry, type StoredEntry } from './key-entry.js'
import { KeyWatch, type KeyWatchOptions } from './key-watch.js'
import type { Warn } from './retries.js'

export interface WriteOptions {
  /** Write only if the entry still has this index. With 0, write only if the key does not exist. */
  readonly cas?: number
}

/** The KV store of a datacenter. All methods throw AgentError if the agent rejects the request or does not respond. */
export class KeyValues {
  readonly #agent: Agent
  readonly #warn: Warn
  readonly #warnOnce: WarnOnce

  constructor(agent: Agent, warn: Warn) {
    this.#agent = agent
    this.#warn = warn
    this.#warnOnce = warningOnce(warn)
  }

  /** Returns the entry, or undefined if the key does not exist. */
  async get(key: string): Promise<KeyValueEntry | undefined> {
    const { body } = await this.#agent.request<[StoredEntry]>(keyPath(key))
    return body === undefined ? undefined : toEntry(body[0])
  }

  /** Returns the entries whose keys start with the prefix, sorted by key. */
  async list(prefix: string): Promise<KeyValueEntry[]> {
    const { body = [] } = await this.#agent.request<StoredEntry[]>(prefixPath(prefix), { query: { recurse: '' } })
    return body.map(toEntry)
  }

  /** Watches the entries whose keys start with the prefix. Iterate over the result with `for await`. */
  watch(prefix: string, options: KeyWatchOptions = {}): KeyWatch {
    return new KeyWatch(this.#agent, prefix, options, this.#warn)
  }

  /**
   * Writes a value. Returns false if the `cas` check failed.
   * @throws TypeError if the value is an object without a string form
   */
  async put(key: string, value: string | Uint8Array<ArrayBuffer>, { cas }: WriteOptions = {}): Promise<boolean> {
    this.#warnOnce(valueProblem(value))
    return (await this.#agent.request(keyPath(key), { method: 'PUT', query: { cas }, body: value })).body === true
  }

  /** Deletes a key. Returns false if the `cas` check failed. */
  async delete(key: string, { cas }: WriteOptions = {}): Promise<boolean> {
    return (await this.#agent.request(keyPath(key), { method: 'DELETE', query: { cas } })).body === true
  }

  /**
   * Deletes all keys that start with the prefix.
   * @throws TypeError if the prefix is empty, which usually comes from an unset variable
   */
  async deletePrefix(prefix: string): Promise<void> {
    if (/^\/*$/.test(prefix)) throw new TypeError('an empty prefix would delete all keys')
    await this.#agent.request(keyPath(prefix), { method: 'DELETE', query: { recurse: '' } })
  }
}
