import { MusterError } from '../../lib/errors.js'
import type { Client } from '../api/client.js'
import { kvQuery, kvWrite, type KvPair } from '../kv/keys.js'
import { commandClock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { delayedRetry, responseDeadline, blockingWait, type Lock } from './types.js'
import { PollPacer } from '../../lib/async/poll-pacer.js'

/** The KV flags value that identifies semaphore keys to all Consul tools. */
const semaphoreFlags = 16210313421097356768n

/** The value of the coordination key: the slot limit and the sessions that hold a slot. */
interface Slots {
  readonly Limit: number
  readonly Holders: Readonly<Record<string, true>>
}

interface SemaphoreState {
  readonly index: string
  readonly places: Slots
  /** ModifyIndex of the coordination key, or 0 if it does not exist. */
  readonly modified: number
  /** Sessions that hold or wait for a slot, each with its own key. */
  readonly contenders: ReadonlySet<string>
}

/**
 * A lock with several holders. Each contender has its own key under the prefix, and a coordination key lists the
 * holders.
 */
export class Semaphore implements Lock {
  readonly key: string
  readonly #client: Client
  readonly #prefix: string
  readonly #session: string
  readonly #limit: number

  constructor(client: Client, prefix: string, session: string, limit: number) {
    this.#client = client
    this.#prefix = prefix
    this.key = `${prefix}/.lock`
    this.#session = session
    this.#limit = limit
  }

  async acquire(signal: AbortSignal): Promise<boolean> {
    if (
      !(await kvWrite(
        this.#client,
        'PUT',
        this.#own,
        { acquire: this.#session, flags: String(semaphoreFlags) },
        undefined,
        responseDeadline(),
      ))
    ) {
      throw new MusterError('LOCK_FAILED', `the key ${this.#own} could not be taken for the session`)
    }
    let index = ''
    const pacer = new PollPacer(commandClock)
    while (!signal.aborted) {
      await pacer.next(index, signal)
      const seen = await this.#read(index, signal)
      const holders = liveHolders(seen)
      if (holders.includes(this.#session)) return true
      if (holders.length >= this.#limit) {
        index = seen.index
        continue
      }
      if (await this.#write([...holders, this.#session], seen.modified)) return true
      index = ''
      await pause(commandClock, delayedRetry / 10, signal)
    }
    return false
  }

  async isHeld(index: string, signal: AbortSignal): Promise<{ held: boolean; index: string }> {
    const seen = await this.#read(index, signal)
    return { held: liveHolders(seen).includes(this.#session), index: seen.index }
  }

  async release(): Promise<void> {
    for (;;) {
      const seen = await this.#read('', responseDeadline())
      const holders = liveHolders(seen)
      if (
        !holders.includes(this.#session)
        || (await this.#write(
          holders.filter(id => id !== this.#session),
          seen.modified,
        ))
      )
        break
      await pause(commandClock, delayedRetry / 10)
    }
    await kvWrite(this.#client, 'DELETE', this.#own, {}, undefined, responseDeadline())
  }

  async cleanup(): Promise<boolean> {
    const seen = await this.#read('', responseDeadline())
    if (seen.modified === 0) return true
    if (liveHolders(seen).length > 0) return false
    return kvWrite(this.#client, 'DELETE', this.key, { cas: String(seen.modified) }, undefined, responseDeadline())
  }

  get #own(): string {
    return `${this.#prefix}/${this.#session}`
  }

  async #read(index: string, signal: AbortSignal): Promise<SemaphoreState> {
    const { pairs, index: now } = await kvQuery(
      this.#client,
      `${this.#prefix}/`,
      {
        recurse: '',
        consistent: '',
        ...(index !== '' && { index, wait: blockingWait }),
      },
      signal,
    )
    const pair = pairs.find(({ key }) => key === this.key)
    // Any key that a session holds under the prefix proves that it is alive, since not every client uses its own key.
    const contenders = new Set(pairs.filter(({ session }) => session !== '').map(({ session }) => session))
    return { index: now, places: this.#slots(pair), modified: pair?.modifyIndex ?? 0, contenders }
  }

  #slots(pair: KvPair | undefined): Slots {
    if (pair === undefined) return { Limit: this.#limit, Holders: {} }
    if (pair.flags !== semaphoreFlags) {
      throw new MusterError('LOCK_FOREIGN', `Existing key does not match semaphore use: ${this.key}`, {
        hint: 'choose another prefix, or delete that key',
      })
    }
    if (pair.value.length === 0) return { Limit: this.#limit, Holders: {} }
    const places = parseSlots(pair.value)
    if (places === undefined)
      throw new MusterError('LOCK_FOREIGN', `${this.key} does not contain valid semaphore data`, {
        hint: 'choose another prefix, or delete that key',
      })
    if (places.Limit !== this.#limit) {
      throw new MusterError('LOCK_LIMIT', `Semaphore limit conflict (lock: ${places.Limit}, local: ${this.#limit})`, {
        hint: `use -n=${places.Limit}, or choose another prefix`,
      })
    }
    return places
  }

  #write(holders: readonly string[], modified: number): Promise<boolean> {
    const places: Slots = { Limit: this.#limit, Holders: Object.fromEntries(holders.map(id => [id, true])) }
    return kvWrite(
      this.#client,
      'PUT',
      this.key,
      { cas: String(modified), flags: String(semaphoreFlags) },
      Buffer.from(JSON.stringify(places)),
      responseDeadline(),
    )
  }
}

/** Returns the holders whose sessions are alive. A contender key disappears with its session. */
const liveHolders = ({ places, contenders }: SemaphoreState): string[] =>
  Object.keys(places.Holders).filter(id => contenders.has(id))

function parseSlots(value: Buffer): Slots | undefined {
  try {
    const places: unknown = JSON.parse(value.toString('utf8'))
    if (typeof places !== 'object' || places === null || !('Limit' in places) || typeof places.Limit !== 'number')
      return undefined
    const holders = 'Holders' in places ? places.Holders : {}
    if (typeof holders !== 'object') return undefined
    return { Limit: places.Limit, Holders: Object.fromEntries(Object.keys(holders ?? {}).map(id => [id, true])) }
  } catch {
    return undefined
  }
}
