import type { ApiClient } from '../api/client.js'
import { kvQuery, type KvPair } from '../../api-client/kv.js'
import { commandClock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { putKey, deleteKey, readAfter, foreignKeyError } from './keys.js'
import { lockKey, lockRetryMs, responseDeadline, type DistributedLock } from './types.js'
import { PollPacer } from '../../lib/async/poll-pacer.js'

/** The KV flags value that identifies a lock key to all Consul tools. */
const lockFlags = 3304740253564472344n

/** An exclusive lock: the holder's session acquires the key. */
export class Mutex implements DistributedLock {
  readonly key: string
  readonly #client: ApiClient
  readonly #session: string

  constructor(client: ApiClient, prefix: string, session: string) {
    this.#client = client
    this.key = lockKey(prefix)
    this.#session = session
  }

  async acquire(signal: AbortSignal): Promise<boolean> {
    let index = ''
    const pacer = new PollPacer(commandClock)
    while (!signal.aborted) {
      await pacer.next(index, signal)
      const { pair, lastIndex } = await this.#read(index, signal)
      this.#assertLockKey(pair)
      if (pair?.session === this.#session) return true
      if (pair !== undefined && pair.session !== '') {
        index = lastIndex
        continue
      }
      if (await this.#write()) return true
      index = ''
      await pause(commandClock, lockRetryMs, signal)
    }
    return false
  }

  /**
   * Like {@link acquire}, but does not wait.
   * @param value becomes the value of the key
   * @returns the key if another session holds it, and `delayed` if the lock is free, but the attempt has failed
   */
  async tryAcquire(value: Buffer, signal: AbortSignal): Promise<'acquired' | 'delayed' | KvPair> {
    const { pair } = await this.#read('', signal)
    this.#assertLockKey(pair)
    if (pair !== undefined && pair.session !== '') return pair.session === this.#session ? 'acquired' : pair
    return (await this.#write(value)) ? 'acquired' : 'delayed'
  }

  async isHeld(index: string, signal: AbortSignal): Promise<{ held: boolean; index: string }> {
    const { pair, lastIndex } = await this.#read(index, signal)
    return { held: pair?.session === this.#session, index: lastIndex }
  }

  async release(): Promise<void> {
    await putKey(this.#client, this.key, { release: this.#session, flags: String(lockFlags) })
  }

  async cleanup(): Promise<boolean> {
    const { pair } = await this.#read('', responseDeadline())
    if (pair === undefined) return true
    this.#assertLockKey(pair)
    if (pair.session !== '') return false
    return deleteKey(this.#client, this.key, { cas: String(pair.modifyIndex) })
  }

  #write(value?: Buffer): Promise<boolean> {
    return putKey(this.#client, this.key, { acquire: this.#session, flags: String(lockFlags) }, value)
  }

  /** Reads the key. With an `index`, blocks until it changes. */
  async #read(index: string, signal: AbortSignal): Promise<{ pair: KvPair | undefined; lastIndex: string }> {
    const { pairs, index: lastIndex } = await kvQuery(this.#client, this.key, readAfter(index), signal)
    return { pair: pairs[0], lastIndex }
  }

  #assertLockKey(pair: KvPair | undefined): void {
    if (pair !== undefined && pair.flags !== lockFlags)
      throw foreignKeyError(`Existing key does not match lock use: ${this.key}`)
  }
}
