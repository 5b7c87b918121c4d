import type { Agent, AgentRequestOptions } from './agent.js'
import { assertOptions, flagProblem, toBody, valueProblem, warningOnce, type WarnOnce } from './arguments.js'
import { keyPath, prefixPath, toEntry, type KeyValueEntry, type StoredEntry } from './key-entry.js'
import { KeyWatch, type KeyWatchOptions } from './key-watch.js'
import type { Warn } from './retries.js'

export interface ReadOptions {
  /** Lets any server respond, even without a quorum. The result may then be old. */
  readonly stale?: boolean
  /** Cancels the read. */
  readonly signal?: AbortSignal
}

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
  async get(key: string, options?: ReadOptions): Promise<KeyValueEntry | undefined> {
    const { body } = await this.#agent.request<[StoredEntry]>(keyPath(key), this.#readRequest('kv.get', options))
    return body === undefined ? undefined : toEntry(body[0])
  }

  /** Returns the entries whose keys start with the prefix, sorted by key. */
  async list(prefix: string, options?: ReadOptions): Promise<KeyValueEntry[]> {
    const request = this.#readRequest('kv.list', options, { recurse: '' })
    const { body = [] } = await this.#agent.request<StoredEntry[]>(prefixPath(prefix), request)
    return body.map(toEntry)
  }

  /** Watches the entries whose keys start with the prefix. Iterate over the result with `for await`. */
  watch(prefix: string, options: KeyWatchOptions = {}): KeyWatch {
    this.#checkRead('kv.watch', options)
    return new KeyWatch(this.#agent, prefix, options, this.#warn)
  }

  /**
   * Writes a value. Returns false if the `cas` check failed.
   * @throws TypeError if the value is undefined, or an object without a string form
   */
  async put(key: string, value: string | Uint8Array, options: WriteOptions = {}): Promise<boolean> {
    this.#warnOnce(valueProblem('kv.put', value))
    return this.#write(key, { method: 'PUT', query: casQuery('kv.put', options), body: await toBody(value) })
  }

  /** Deletes a key. Returns false if the `cas` check failed. */
  async delete(key: string, options: WriteOptions = {}): Promise<boolean> {
    return this.#write(key, { method: 'DELETE', query: casQuery('kv.delete', options) })
  }

  /**
   * Deletes all keys that start with the prefix.
   * @throws TypeError if the prefix is empty, which usually comes from an unset variable
   */
  async deletePrefix(prefix: string, options: Record<string, never> = {}): Promise<void> {
    assertOptions('kv.deletePrefix', options, [])
    if (/^\/*$/.test(prefix)) throw new TypeError('an empty prefix would delete all keys')
    await this.#write(prefix, { method: 'DELETE', query: { recurse: '' } })
  }

  async #write(key: string, request: AgentRequestOptions): Promise<boolean> {
    return (await this.#agent.request(keyPath(key), { ...request, queue: 'writes' })).body === true
  }

  #readRequest(
    call: string,
    options: ReadOptions | undefined,
    query: Record<string, string> = {},
  ): AgentRequestOptions {
    this.#checkRead(call, options ?? {})
    const { stale = false, signal } = options ?? {}
    return stale ? { query: { ...query, stale: '' }, signal, queue: 'stale reads' } : { query, signal, queue: 'reads' }
  }

  #checkRead(call: string, options: ReadOptions): void {
    assertOptions(call, options, ['stale', 'signal'])
    this.#warnOnce(flagProblem('stale', options.stale))
  }
}

function casQuery(call: string, options: WriteOptions): Record<string, number | undefined> {
  assertOptions(call, options, ['cas'])
  if (String(options.cas) === '') throw new TypeError('"cas" must be an index')
  return { cas: options.cas }
}
