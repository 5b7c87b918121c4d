import { AgentError, withContext } from './agent-error.js'
import type { Agent } from './agent.js'
import { toBody } from './arguments.js'
import { BlockingQuery } from './blocking-query.js'
import { toSeconds, type Duration } from './duration.js'
import { keyPath, type StoredEntry } from './key-entry.js'
import { backOff, pause } from './pause.js'
import { Retries, type Warn } from './retries.js'

export interface LockOptions {
  /** Session TTL: how long the lock outlives a dead holder. Defaults to 15 seconds. Agents require at least 10. */
  readonly ttl?: Duration
  /** Value to store in the key, such as the name of the holder. */
  readonly value?: string
  /** Cancels the wait for the lock. */
  readonly signal?: AbortSignal
  /**
   * Whether the lock counts as lost once the servers have not confirmed it for 10 seconds, which leaves 5 seconds to
   * stop before another client can acquire it. With false, that takes `ttl` seconds, and two clients can hold the lock
   * at once. Defaults to true.
   */
  readonly deadline?: boolean
}

/** How long the servers keep others from acquiring a key whose session has ended, in seconds. */
const lockDelay = 15
/**
 * The servers can end a session at any moment, so only the lock delay protects its holder. The rest of the delay is for
 * the work to stop. See docs/decisions/0030-lock-deadline.md in muster's repository.
 */
const deadlineSeconds = lockDelay - 5
/** The longest interval between renewals, in seconds. */
const renewalSeconds = 1

/** The session behind a lock. The agent expires it unless it is renewed. */
interface LockSession {
  readonly agent: Agent
  readonly key: string
  readonly value: string | Uint8Array
  readonly session: string
  /** In seconds. */
  readonly ttl: number
  /** When the session was created, from `performance.now()`. */
  readonly since: number
  /** How long the lock may be unconfirmed, in seconds. */
  readonly limit: number
}

/** A lock that is held until it is released or lost. */
export class Lock implements AsyncDisposable {
  readonly #lockSession: LockSession
  readonly #lost = new AbortController()
  readonly #stopped = new AbortController()
  readonly #renewals: NodeJS.Timeout
  #expiry: NodeJS.Timeout | undefined
  #released: Promise<void> | undefined
  #confirmedAt = -Infinity
  #lastAttemptAt = -Infinity

  constructor(lockSession: LockSession) {
    this.#lockSession = lockSession
    this.#expireFrom(lockSession.since)
    // Attempts overlap, so that one that hangs on a failed server does not use up the deadline.
    this.#renewals = setInterval(this.#attempt, Math.min(renewalSeconds, lockSession.ttl / 3) * 1000)
    void this.#watch()
  }

  /** Aborts when the lock is lost, or may be lost soon. Pass it to the work that the lock guards. */
  get signal(): AbortSignal {
    return this.#lost.signal
  }

  /**
   * Releases the lock. Call it also after a loss, because the servers may still hold the key for this session. Never
   * throws: if the agent is unreachable, the lock expires with its TTL.
   */
  release(): Promise<void> {
    this.#stop()
    return (this.#released ??= releaseAndDestroy(this.#lockSession))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release()
  }

  readonly #attempt = (): void => {
    const now = performance.now()
    void this.#renew(now)
    if (this.#confirmedAt < this.#lastAttemptAt) void this.#read(now)
    this.#lastAttemptAt = now
  }

  async #renew(sentAt: number): Promise<void> {
    const { agent, session } = this.#lockSession
    try {
      await agent.request(`session/renew/${session}`, {
        method: 'PUT',
        signal: this.#stopped.signal,
        isRepeatable: true,
      })
      this.#expireFrom(sentAt)
    } catch (error) {
      if (error instanceof AgentError && error.status === 404) this.#lose('its session has ended')
    }
  }

  /** After an election, a consistent read confirms the lock before any server has taken over the renewals. */
  async #read(sentAt: number): Promise<void> {
    const { agent, key, session } = this.#lockSession
    const options = { query: { consistent: '' }, signal: this.#stopped.signal }
    const entry = await agent.request<[StoredEntry]>(keyPath(key), options).catch(() => undefined)
    if (entry?.body?.[0].Session === session) this.#expireFrom(sentAt)
  }

  /** Watches the key, since the lock can be revoked at any time. */
  async #watch(): Promise<void> {
    const { agent, key, session, ttl } = this.#lockSession
    const { signal } = this.#stopped
    const entry = new BlockingQuery<[StoredEntry]>(agent, keyPath(key), { wait: ttl / 3 })
    for (let failures = 0; !signal.aborted;) {
      try {
        const holder = (await entry.next(signal)).body?.[0].Session
        failures = 0
        if (holder !== session) this.#lose('the session no longer holds the key')
      } catch {
        await pause(backOff(failures++), signal)
      }
    }
  }

  /** @param sentAt when a request was sent that has confirmed the session */
  #expireFrom(sentAt: number): void {
    if (this.#stopped.signal.aborted || sentAt <= this.#confirmedAt) return
    this.#confirmedAt = sentAt
    const { limit } = this.#lockSession
    clearTimeout(this.#expiry)
    this.#expiry = setTimeout(
      () => {
        this.#lose(`the agent has not responded for ${limit} s`)
      },
      Math.max(0, sentAt + limit * 1000 - performance.now()),
    )
  }

  #lose(reason: string): void {
    if (this.#stopped.signal.aborted) return
    this.#stop()
    this.#lost.abort(new Error(`the lock on ${this.#lockSession.key} is lost: ${reason}`))
  }

  #stop(): void {
    clearInterval(this.#renewals)
    clearTimeout(this.#expiry)
    this.#stopped.abort()
  }
}

/** Waits until the key is unlocked and acquires it. Retries on failure, but not when the agent rejects the request. */
export async function acquireLock(agent: Agent, key: string, options: LockOptions, warn: Warn): Promise<Lock> {
  const { signal } = options
  const ttl = toSeconds('ttl', options.ttl ?? 15)
  const retries = new Retries(error => {
    warn(withContext(`the lock on ${key} is waiting for the agent`, error))
  })
  for (let failures = 0; ; failures++) {
    try {
      if (await untilFree(agent, key, signal)) failures = 0
      const lock = await tryAcquire(agent, key, ttl, options)
      if (lock !== undefined) return lock
      retries.succeeded()
    } catch (error) {
      if (!(error instanceof AgentError) || error.refused || isInvalidTtl(error)) throw error
      retries.failed(error)
    }
    // Also back off if another client won the race or the key is still in its lock delay.
    await pause(backOff(failures), signal)
    signal?.throwIfAborted()
  }
}

/** The minimum is a setting of the servers, and they reject a TTL with the same status as they report an outage. */
const isInvalidTtl = ({ status, message }: AgentError): boolean => status === 500 && message.includes("Session TTL '")

/** Waits until the key is unlocked. Returns whether it was locked. */
async function untilFree(agent: Agent, key: string, signal: AbortSignal | undefined): Promise<boolean> {
  const entry = new BlockingQuery<[StoredEntry]>(agent, keyPath(key), { wait: 10 })
  for (let held = false; ; held = true) if ((await entry.next(signal)).body?.[0].Session === undefined) return held
}

/** Makes one attempt with a new session. */
async function tryAcquire(agent: Agent, key: string, ttl: number, options: LockOptions): Promise<Lock | undefined> {
  const { deadline = true, signal } = options
  const value = await toBody(options.value)
  const since = performance.now()
  const body = JSON.stringify({ Name: `lock on ${key}`, TTL: `${ttl}s`, LockDelay: `${lockDelay}s` })
  const created = await agent.request<{ ID: string }>('session/create', { method: 'PUT', body, signal })
  if (created.body === undefined) return undefined
  const limit = deadline ? Math.min(ttl, deadlineSeconds) : ttl
  const lockSession = { agent, key, value, session: created.body.ID, ttl, since, limit }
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
