import type { Clock, Timer } from '../../lib/async/clock.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { parseDuration } from '../../lib/time/duration.js'
import { errorMessage } from '../../lib/errors.js'
import type { CatalogWrites } from '../api.js'
import type { Catalog } from '../catalog.js'
import { destroySession } from '../commands/session.js'
import type { Session } from './types.js'

export interface SessionReaperDeps {
  readonly catalog: Pick<Catalog, 'watchSessions'> & Pick<CatalogWrites, 'execute'>
  readonly clock: Clock
  readonly log?: Pick<Logger, 'warn'>
}

/** Consul expires a session after twice its TTL, and clients rely on that. */
const grace = 2

/** Delay before retrying a failed invalidation, in milliseconds. */
const retryDelay = 1000

/**
 * Invalidates sessions at twice their TTL after they were created, renewed or first seen by this process, so a restart
 * resets every TTL. Runs on one server until closed.
 */
export function startSessionReaper(deps: SessionReaperDeps): { close(): void } {
  const reaper = new SessionReaper(deps)
  const subscription = deps.catalog.watchSessions(reaper)
  return {
    close: () => {
      subscription.close()
      reaper.close()
    },
  }
}

interface Expiry {
  readonly lifetime: number
  at: number
  timer: Timer
}

class SessionReaper {
  readonly #deps: SessionReaperDeps
  readonly #due = new Map<string, Expiry>()

  constructor(deps: SessionReaperDeps) {
    this.#deps = deps
  }

  onCreated(session: Session): void {
    const ttl = parseDuration(session.ttl) ?? 0
    if (ttl <= 0 || this.#due.has(session.id)) return
    const lifetime = ttl * grace
    this.#due.set(session.id, {
      lifetime,
      at: this.#deps.clock.monotonic() + lifetime,
      timer: this.#arm(session.id, lifetime),
    })
  }

  onInvalidated(id: string): void {
    this.#due.get(id)?.timer.cancel()
    this.#due.delete(id)
  }

  /** Does not reset the timer, which checks the deadline when it fires. */
  onRenewed(id: string): void {
    const due = this.#due.get(id)
    if (due !== undefined) due.at = this.#deps.clock.monotonic() + due.lifetime
  }

  close(): void {
    for (const { timer } of this.#due.values()) timer.cancel()
    this.#due.clear()
  }

  #arm(id: string, delay: number): Timer {
    return this.#deps.clock.after(delay, () => {
      void this.#fired(id)
    })
  }

  async #fired(id: string): Promise<void> {
    const due = this.#due.get(id)
    if (due === undefined) return
    const remaining = due.at - this.#deps.clock.monotonic()
    if (remaining > 0) {
      due.timer = this.#arm(id, remaining)
      return
    }
    try {
      await this.#deps.catalog.execute(
        destroySession(id, () => this.#isExpired(id)),
        { reason: 'it was not renewed within its TTL' },
      )
      // The session was renewed in the meantime.
      if (this.#due.get(id) === due) due.timer = this.#arm(id, Math.max(due.at - this.#deps.clock.monotonic(), 0))
    } catch (error) {
      if (this.#due.get(id) !== due) return
      this.#deps.log?.warn('failed to invalidate an expired session; retrying', {
        session: id,
        error: errorMessage(error),
      })
      due.timer = this.#arm(id, retryDelay)
    }
  }

  #isExpired(id: string): boolean {
    const due = this.#due.get(id)
    return due !== undefined && due.at <= this.#deps.clock.monotonic()
  }
}
