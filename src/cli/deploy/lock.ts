// The lock that lets one deployment run at a time. `muster lock muster/deploy` takes the same one.
import os from 'node:os'
import type { Lock } from '../../deploy/index.js'
import { commandClock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { objectsOf, tryParseJson } from '../../lib/data/plain-data.js'
import { errorMessage, MusterError, unlessThrows } from '../../lib/errors.js'
import { pathSegment } from '../../lib/http/path-segment.js'
import { printable } from '../../lib/text/printable.js'
import { deployLockPrefix as prefix } from '../../model/lock-keys.js'
import { shortCommit } from '../../model/revision.js'
import type { ApiClient } from '../api/client.js'
import { isTransient } from '../api/is-transient.js'
import { kvQuery, type KvPair } from '../../api-client/kv.js'
import { withLockRules } from '../lock/denial.js'
import { untilLost } from '../lock/monitor.js'
import { Mutex } from '../lock/mutex.js'
import { createSession, type LockSession } from '../lock/session.js'
import { startDeadline, unconfirmed } from '../lock/start-deadline.js'
import { lockKey, lockRetryMs, responseTimeout } from '../lock/types.js'

/** The longest lock delay that a session can have. */
const maxDelayMs = 60_000
const maxHolderLength = 200

export interface LockDeps {
  readonly client: ApiClient
  readonly commit: string
  /** Aborts the deployment. */
  readonly stop: AbortController
  readonly report: (line: string) => void
}

const lost = (message: string): MusterError => new MusterError('DEPLOY_LOCK_LOST', message)

export class DeployLock implements Lock {
  readonly #deps: LockDeps
  readonly #session: LockSession
  readonly #mutex: Mutex
  readonly #released = new AbortController()

  /**
   * Returns the error if the lock cannot be written, and no other deployment is known to hold it. A holder that cannot
   * reach a leader either has stopped copying.
   * @throws MusterError DEPLOY_LOCKED, or CLI_ANSWER for a denial
   */
  static async acquire(deps: LockDeps): Promise<DeployLock | MusterError> {
    const { client, stop } = deps
    const name = `muster deploy ${shortCommit(deps.commit)}, by ${userName()} on ${os.hostname()}`
    let session: LockSession | undefined
    try {
      session = await withTimeout(stop.signal, responseTimeout, signal =>
        createSession(client, name, 'release', signal),
      )
      const lock = new DeployLock(deps, session)
      await lock.#acquire(name)
      return lock
    } catch (error) {
      await session?.close().catch(() => undefined)
      stop.signal.throwIfAborted()
      if (!isTransient(error)) throw await withLockRules(error, client, prefix, 1)
      // A store that rejects writes may still renew the session of a holder.
      const read = (signal: AbortSignal) => kvQuery(client, lockKey(prefix), { consistent: '' }, signal)
      const [pair] = (await withTimeout(stop.signal, responseTimeout, read).catch(() => undefined))?.pairs ?? []
      if (pair !== undefined && pair.session !== '') throw await heldError(deps, pair)
      return error
    }
  }

  private constructor(deps: LockDeps, session: LockSession) {
    this.#deps = deps
    this.#session = session
    this.#mutex = new Mutex(deps.client, prefix, session.id)
  }

  /**
   * Aborts the deployment if the servers do not confirm the lock while `work` runs. Only a copy needs that, so that a
   * wait outlasts an election or a restart of the agent.
   */
  async whileConfirmed<Result>(work: () => Promise<Result>): Promise<Result> {
    const { stop } = this.#deps
    stop.signal.throwIfAborted()
    const deadline = await startDeadline(this.#mutex, { renew: this.#session.renew, lost: stop.signal }).catch(() => {
      stop.abort(lost(unconfirmed))
    })
    stop.signal.throwIfAborted()
    deadline?.expired.addEventListener('abort', () => {
      stop.abort(lost(unconfirmed))
    })
    try {
      return await work()
    } finally {
      deadline?.close()
    }
  }

  async release(): Promise<void> {
    this.#released.abort()
    try {
      // A session that ends while it holds the lock would delay the next deployment.
      await this.#mutex.release().finally(() => this.#session.close())
      await this.#mutex.cleanup()
    } catch (error) {
      this.#deps.report(`Warning: the lock ${prefix} could not be released, and will expire: ${errorMessage(error)}`)
    }
  }

  async #acquire(name: string): Promise<void> {
    const { stop, report } = this.#deps
    const attempt = () =>
      withTimeout(stop.signal, responseTimeout, signal => this.#mutex.tryAcquire(Buffer.from(name), signal))
    const deadline = commandClock.monotonic() + maxDelayMs
    for (let attempts = 0, result = await attempt(); result !== 'acquired'; result = await attempt()) {
      if (result !== 'delayed') throw await heldError(this.#deps, result)
      if (commandClock.monotonic() > deadline)
        throw new MusterError('DEPLOY_LOCKED', `the lock ${prefix} is still delayed`, { hint: 'run the command again' })
      if (++attempts === 2)
        report('Waiting for the lock, which is delayed because its last holder has not released it.')
      await pause(commandClock, lockRetryMs, stop.signal)
    }
    const ended = AbortSignal.any([this.#released.signal, this.#session.lost])
    void untilLost(this.#mutex, Infinity, ended).then(() => {
      if (!this.#released.signal.aborted) stop.abort(lost(`The lock ${prefix} is lost`))
    })
  }
}

/** The token may not read the sessions of other nodes, so a deployment also writes its name into the key. */
async function heldError({ client, stop }: LockDeps, { value, session }: KvPair): Promise<MusterError> {
  const read = (signal: AbortSignal) =>
    client.request('GET', `/v1/session/info/${pathSegment(session)}`, {}, undefined, signal)
  const response = await withTimeout(stop.signal, responseTimeout, read).catch(() => undefined)
  const { Name } = objectsOf(tryParseJson(response?.body ?? ''))[0] ?? {}
  const holder = (typeof Name === 'string' && Name) || value.toString() || `the session ${session}`
  return new MusterError(
    'DEPLOY_LOCKED',
    `the lock ${prefix} is held by: ${printable(holder.slice(0, maxHolderLength))}`,
    {
      hint: 'run the command again when that has ended; if it was killed, the lock is free within a minute, unless session_ttl_min is raised',
    },
  )
}

/** The user of a container may have no name. */
function userName(): string {
  return unlessThrows(() => os.userInfo().username) ?? 'an unknown user'
}
