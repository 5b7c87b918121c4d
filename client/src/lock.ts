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
interface LockSession {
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
  readonly #lockSession: LockSession
  readonly #lost = new AbortController()
  readonly #stopped = new AbortController()
  #expiry: NodeJS.Timeout | undefined

  constructor(lockSession: LockSession) {
    this.#lockSession = lockSession
    this.#expireFrom(lockSession.since)
    void this.#renewLoop()
  }

  /** Aborts when the lock is lost and another client may hold it. Pass it to the work that the lock guards. */
  get signal(): AbortSignal {
    return this.#lost.signal
  }

  /** Releases the lock. Never throws: if the agent is unreachable, the lock expires with its TTL. */
  async release(): Promise<void> {
    if (this.#stopped.signal.aborted) return
    this.#stop()
    await releaseAndDestroy(this.#lockSession)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release()
  }

  /** Renews the session and watches the key, since the lock can be revoked at any time. */
  async #renewLoop(): Promise<void> {
    const { agent, key, session, ttl } = this.#lockSession
    const { signal } = this.#stopped
    const entry = new BlockingQuery<[StoredEntry]>(agent, keyPath(key), { wait: ttl / 3 })
    for (let failures = 0; !signal.aborted;) {
      try {
        const sentAt = performance.now()
        await agent.request(`session/renew/${session}`, { method: 'PUT', signal })
        this.#expireFrom(sentAt)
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
    if (this.#stopped.signal.aborted) return
    const { ttl } = this.#lockSession
    clearTimeout(this.#expiry)
    this.#expiry = setTimeout(
      () => {
        this.#lose(`the agent has not responded for ${ttl} s`)
      },
      renewed + ttl * 1000 - performance.now(),
    )
  }

  #lose(reason: string): void {
    if (this.#stopped.signal.aborted) return
    this.#stop()
    this.#lost.abort(new Error(`the lock on ${this.#lockSession.key} is lost: ${reason}`))
  }

  #stop(): void {
    clearTimeout(this.#expiry)
    this.#stopped.abort()
  }
}

/** Waits until the key is unlocked and acquires it. Retries on failure, but not when the agent rejects the request. */
export async function acquireLock(agent: Agent, key: string, options: LockOptions): Promise<Lock> {
  const { signal } = options
  for (let failures = 0; ; failures++) {
    try {
      if (await untilFree(agent, key, signal)) failures = 0
      const lock = await tryAcquire(agent, key, options)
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
async function tryAcquire(agent: Agent, key: string, options: LockOptions): Promise<Lock | undefined> {
  const { ttl = 15, value = '', signal } = options
  const since = performance.now()
  const body = JSON.stringify({ Name: `lock on ${key}`, TTL: `${ttl}s` })
  const created = await agent.request<{ ID: string }>('session/create', { method: 'PUT', body, signal })
  if (created.body === undefined) return undefined
  const lockSession = { agent, key, value, session: created.body.ID, ttl, since }
  try {
    const query = { acquire: lockSession.session }
    const acquired = await agent.request(keyPath(key), { method: 'PUT', query, body: value, signal })
    if (acquired.body === true) return new Lock(lockSession)
  } catch (error) {
    // The lock may have been acquired even though the response was lost.
    await releaseAndDestroy(lockSession)
    throw error
  }
  await releaseAndDestroy(lockSession)
  return undefined
}

/** Releases the key before destroying the session. The reverse order would trigger the lock delay. */
async function releaseAndDestroy({ agent, key, value, session }: LockSession): Promise<void> {
  try {
    await agent.request(keyPath(key), { method: 'PUT', query: { release: session }, body: value })
    await agent.request(`session/destroy/${session}`, { method: 'PUT' })
  } catch {
    // The session will expire.
  }
}
