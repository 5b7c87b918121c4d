import { AgentError } from './agent-error.js'
import type { Agent } from './agent.js'
import { BlockingQuery } from './blocking-query.js'
import { keyPath, type StoredEntry } from './key-values.js'
import { backOff, pause } from './pause.js'

export interface LockOptions {
  /** How long the lock outlives a holder that has died, in seconds: 15 unless given. Agents take 10 and more. */
  readonly ttl?: number
  /** What others read at the key meanwhile, such as who holds it. */
  readonly value?: string
  /** Gives up waiting for the lock. */
  readonly signal?: AbortSignal
}

/** What a lock is held with: a session that the agent ends unless it is renewed. */
interface Holding {
  readonly agent: Agent
  readonly key: string
  readonly value: string
  readonly session: string
  /** In seconds. */
  readonly ttl: number
  /** When the session was made, on the clock of `performance`. */
  readonly since: number
}

/** A lock that is held until it is released, or lost. */
export class Lock implements AsyncDisposable {
  readonly #holding: Holding
  readonly #lost = new AbortController()
  readonly #over = new AbortController()
  #expiry: NodeJS.Timeout | undefined

  constructor(holding: Holding) {
    this.#holding = holding
    this.#expireFrom(holding.since)
    void this.#hold()
  }

  /** Aborted when the lock is lost, and somebody else may hold it. Give it to the work that the lock guards. */
  get signal(): AbortSignal {
    return this.#lost.signal
  }

  /** Lets others have the lock. Does not throw: when the agent is away, the lock ends with its time to live. */
  async release(): Promise<void> {
    if (this.#over.signal.aborted) return
    this.#end()
    await leave(this.#holding)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release()
  }

  /** Renews the session and watches the key, which may be taken away from it at any time. */
  async #hold(): Promise<void> {
    const { agent, key, session, ttl } = this.#holding
    const { signal } = this.#over
    const entry = new BlockingQuery<[StoredEntry]>(agent, keyPath(key), { wait: ttl / 3 })
    for (let failures = 0; !signal.aborted;) {
      try {
        const asked = performance.now()
        await agent.ask(`session/renew/${session}`, { method: 'PUT', signal })
        this.#expireFrom(asked)
        failures = 0
        const holder = (await entry.next(signal))?.[0].Session
        if (holder !== session) this.#lose('the session no longer holds the key')
      } catch (error) {
        if (error instanceof AgentError && error.status === 404) this.#lose('its session has ended')
        else await pause(backOff(failures++), signal)
      }
    }
  }

  /** The agent may end the session this long after it was last renewed, whether it can be reached or not. */
  #expireFrom(renewed: number): void {
    if (this.#over.signal.aborted) return
    const { ttl } = this.#holding
    clearTimeout(this.#expiry)
    this.#expiry = setTimeout(
      () => {
        this.#lose(`the agent has not responded for ${ttl} s`)
      },
      renewed + ttl * 1000 - performance.now(),
    )
  }

  #lose(why: string): void {
    if (this.#over.signal.aborted) return
    this.#end()
    this.#lost.abort(new Error(`the lock on ${this.#holding.key} is lost: ${why}`))
  }

  #end(): void {
    clearTimeout(this.#expiry)
    this.#over.abort()
  }
}

/** Waits until the key is free, and takes it. Failures are tried again, refusals are not. */
export async function acquireLock(agent: Agent, key: string, options: LockOptions): Promise<Lock> {
  const { signal } = options
  for (let failures = 0; ; failures++) {
    try {
      if (await untilFree(agent, key, signal)) failures = 0
      const lock = await take(agent, key, options)
      if (lock !== undefined) return lock
    } catch (error) {
      if (!(error instanceof AgentError) || error.refused) throw error
    }
    // Also when somebody was quicker, or the agent keeps the key for a while after its last holder was lost.
    await pause(backOff(failures), signal)
    signal?.throwIfAborted()
  }
}

/** Resolves with whether somebody had it. */
async function untilFree(agent: Agent, key: string, signal: AbortSignal | undefined): Promise<boolean> {
  const entry = new BlockingQuery<[StoredEntry]>(agent, keyPath(key), { wait: 10 })
  for (let held = false; ; held = true) if ((await entry.next(signal))?.[0].Session === undefined) return held
}

/** Tries once, with a session of its own. */
async function take(agent: Agent, key: string, options: LockOptions): Promise<Lock | undefined> {
  const { ttl = 15, value = '', signal } = options
  const since = performance.now()
  const body = JSON.stringify({ Name: `lock on ${key}`, TTL: `${ttl}s` })
  const made = await agent.ask<{ ID: string }>('session/create', { method: 'PUT', body, signal })
  if (made.body === undefined) return undefined
  const holding = { agent, key, value, session: made.body.ID, ttl, since }
  try {
    const query = { acquire: holding.session }
    const taken = await agent.ask(keyPath(key), { method: 'PUT', query, body: value, signal })
    if (taken.body === true) return new Lock(holding)
  } catch (error) {
    // It may have been taken although the answer was lost.
    await leave(holding)
    throw error
  }
  await leave(holding)
  return undefined
}

/** Gives the key back, then ends the session: the other way round the agent would keep others waiting. */
async function leave({ agent, key, value, session }: Holding): Promise<void> {
  try {
    await agent.ask(keyPath(key), { method: 'PUT', query: { release: session }, body: value })
    await agent.ask(`session/destroy/${session}`, { method: 'PUT' })
  } catch {
    // The session ends by itself.
  }
}
