import { AgentError } from './agent-error.js'
import type { Agent } from './agent.js'
import { BlockingQuery } from './blocking-query.js'
import { keyPath, type StoredEntry } from './key-values.js'
import { backOff, pause } from './pause.js'

export interface LockOptions {
  /** Session TTL in seconds: how long the lock outlives a dead holder. Defaults to 15. Agents require at least 10. */
  readonly ttl?: number
  /** Value to store in the key, such as the name of the holder. */
  readonly value?: string
  /** Cancels the wait for the lock. */
  readonly signal?: AbortSignal
}

/** The session behind a lock. The agent expires it unless it is renewed. */
interface Holding {
  readonly agent: Agent
  readonly key: string
  readonly value: string
  readonly session: string
  /** In seconds. */
  readonly ttl: number
  /** When the session was created, from `performance.now()`. */
  readonly since: number
}

/** A lock that is held until it is released or lost. */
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

  /** Aborts when the lock is lost and another client may hold it. Pass it to the work that the lock guards. */
  get signal(): AbortSignal {
    return this.#lost.signal
  }

  /** Releases the lock. Never throws: if the agent is unreachable, the lock expires with its TTL. */
  async release(): Promise<void> {
    if (this.#over.signal.aborted) return
    this.#end()
    await leave(this.#holding)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release()
  }

  /** Renews the session and watches the key, since the lock can be revoked at any time. */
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

  /** The agent may expire the session one TTL after the last renewal, even while it is unreachable. */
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

/** Waits until the key is unlocked and acquires it. Retries on failure, but not when the agent rejects the request. */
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
    // Also back off if another client won the race or the key is still in its lock delay.
    await pause(backOff(failures), signal)
    signal?.throwIfAborted()
  }
}

/** Waits until the key is unlocked. Returns whether it was locked. */
async function untilFree(agent: Agent, key: string, signal: AbortSignal | undefined): Promise<boolean> {
  const entry = new BlockingQuery<[StoredEntry]>(agent, keyPath(key), { wait: 10 })
  for (let held = false; ; held = true) if ((await entry.next(signal))?.[0].Session === undefined) return held
}

/** Makes one attempt with a new session. */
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
    // The lock may have been acquired even though the response was lost.
    await leave(holding)
    throw error
  }
  await leave(holding)
  return undefined
}

/** Releases the key before destroying the session. The reverse order would trigger the lock delay. */
async function leave({ agent, key, value, session }: Holding): Promise<void> {
  try {
    await agent.ask(keyPath(key), { method: 'PUT', query: { release: session }, body: value })
    await agent.ask(`session/destroy/${session}`, { method: 'PUT' })
  } catch {
    // The session will expire.
  }
}
