import { fieldsOf, tryParseJson } from '../../lib/data/plain-data.js'
import { MusterError } from '../../lib/errors.js'
import type { ApiClient } from '../api/client.js'
import { kvQuery, type KvPair } from '../../api-client/kv.js'
import { commandClock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { deleteKey, putKey, readAfter, foreignKeyError } from './keys.js'
import { lockRetryMs, responseDeadline, type DistributedLock } from './types.js'
import { PollPacer } from '../../lib/async/poll-pacer.js'
import { semaphoreFlags } from '../../model/catalog/semaphore.js'

/** The value of the coordination key: the slot limit and the sessions that hold a slot. */
interface Slots {
  readonly Limit: number
  readonly Holders: Readonly<Record<string, true>>
}

interface SemaphoreState {
  readonly index: string
  readonly slots: Slots
  /** ModifyIndex of the coordination key, or 0 if it does not exist. */
  readonly modifyIndex: number
  /** Sessions that hold or wait for a slot, each with its own key. */
  readonly contenders: ReadonlySet<string>
  readonly keys: ReadonlySet<string>
}

/**
 * A lock with several holders. Each contender has its own key under the prefix, and a coordination key lists the
 * holders.
 */
export class Semaphore implements DistributedLock {
  readonly key: string
  readonly #client: ApiClient
  readonly #prefix: string
  readonly #session: string
  readonly #limit: number

  constructor(client: ApiClient, prefix: string, session: string, limit: number) {
    this.#client = client
    this.#prefix = prefix
    this.key = `${prefix}/.lock`
    this.#session = session
    this.#limit = limit
  }

  async acquire(signal: AbortSignal): Promise<boolean> {
    // After a restore, the servers may delay all locks.
    while (!signal.aborted && !(await this.#acquireKey(this.#contenderKey(this.#session))))
      await pause(commandClock, lockRetryMs, signal)
    let index = ''
    const pacer = new PollPacer(commandClock)
    while (!signal.aborted) {
      await pacer.next(index, signal)
      const state = await this.#read(index, signal)
      const live = liveHolders(state)
      if (live.includes(this.#session)) return true
      if (live.length >= this.#limit) {
        index = state.index
        continue
      }
      const holders = [...live, ...(await this.#delayedHolders(state))]
      const hasSlot = holders.length < this.#limit
      if (hasSlot && (await this.#write([...holders, this.#session], state.modifyIndex))) return true
      // The end of a lock delay wakes no blocking query.
      index = ''
      await pause(commandClock, hasSlot ? lockRetryMs / 10 : lockRetryMs, signal)
    }
    return false
  }

  async isHeld(index: string, signal: AbortSignal): Promise<{ held: boolean; index: string }> {
    const state = await this.#read(index, signal)
    return { held: liveHolders(state).includes(this.#session), index: state.index }
  }

  async release(): Promise<void> {
    for (;;) {
      const state = await this.#read('', responseDeadline())
      const holders = Object.keys(state.slots.Holders)
      const others = holders.filter(id => id !== this.#session)
      if (others.length === holders.length || (await this.#write(others, state.modifyIndex))) break
      await pause(commandClock, lockRetryMs / 10)
    }
    await deleteKey(this.#client, this.#contenderKey(this.#session))
  }

  async cleanup(): Promise<boolean> {
    const state = await this.#read('', responseDeadline())
    if (state.modifyIndex === 0) return true
    // A holder whose session has ended may still be running.
    if (Object.keys(state.slots.Holders).length > 0) return false
    return deleteKey(this.#client, this.key, { cas: String(state.modifyIndex) })
  }

  #contenderKey(session: string): string {
    return `${this.#prefix}/${session}`
  }

  /**
   * Returns the holders whose sessions have ended within their lock delay, and whose programs may still run. The
   * servers apply that delay to the deleted contender key, so an attempt to acquire the key reveals it.
   */
  async #delayedHolders({ slots, contenders, keys }: SemaphoreState): Promise<string[]> {
    const delayed: string[] = []
    for (const id of Object.keys(slots.Holders)) {
      const key = this.#contenderKey(id)
      if (contenders.has(id) || keys.has(key)) continue
      if (await this.#acquireKey(key)) await deleteKey(this.#client, key)
      else delayed.push(id)
    }
    return delayed
  }

  #acquireKey(key: string): Promise<boolean> {
    return putKey(this.#client, key, { acquire: this.#session, flags: String(semaphoreFlags) })
  }

  async #read(index: string, signal: AbortSignal): Promise<SemaphoreState> {
    const query = { recurse: '', ...readAfter(index) }
    const { pairs, index: lastIndex } = await kvQuery(this.#client, `${this.#prefix}/`, query, signal)
    const pair = pairs.find(({ key }) => key === this.key)
    // Any key that a session holds under the prefix proves that it is alive, since not every client uses its own key.
    const contenders = new Set(pairs.filter(({ session }) => session !== '').map(({ session }) => session))
    const keys = new Set(pairs.map(({ key }) => key))
    return { index: lastIndex, slots: this.#readSlots(pair), modifyIndex: pair?.modifyIndex ?? 0, contenders, keys }
  }

  #readSlots(pair: KvPair | undefined): Slots {
    if (pair === undefined) return { Limit: this.#limit, Holders: {} }
    if (pair.flags !== semaphoreFlags) throw foreignKeyError(`Existing key does not match semaphore use: ${this.key}`)
    if (pair.value.length === 0) return { Limit: this.#limit, Holders: {} }
    const slots = parseSlots(pair.value)
    if (slots === undefined) throw foreignKeyError(`${this.key} does not contain valid semaphore data`)
    if (slots.Limit !== this.#limit) {
      throw new MusterError('LOCK_LIMIT', `Semaphore limit conflict (lock: ${slots.Limit}, local: ${this.#limit})`, {
        hint: `use -n=${slots.Limit}, or choose another prefix`,
      })
    }
    return slots
  }

  #write(holders: readonly string[], modifyIndex: number): Promise<boolean> {
    const slots: Slots = { Limit: this.#limit, Holders: Object.fromEntries(holders.map(id => [id, true])) }
    const query = { cas: String(modifyIndex), flags: String(semaphoreFlags) }
    return putKey(this.#client, this.key, query, Buffer.from(JSON.stringify(slots)))
  }
}

/** Returns the holders whose sessions are alive. A contender key disappears with its session. */
const liveHolders = ({ slots, contenders }: SemaphoreState): string[] =>
  Object.keys(slots.Holders).filter(id => contenders.has(id))

function parseSlots(value: Buffer): Slots | undefined {
  const { Limit, Holders = {} } = fieldsOf(tryParseJson(value.toString('utf8')))
  if (typeof Limit !== 'number' || typeof Holders !== 'object') return undefined
  return { Limit, Holders: Object.fromEntries(Object.keys(Holders ?? {}).map(id => [id, true])) }
}
