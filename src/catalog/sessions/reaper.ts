import type { Clock, Timer } from '../../lib/async/clock.js'
import { parseDuration } from '../../lib/time/duration.js'
import { errorMessage } from '../../lib/errors.js'
import type { CatalogWrites } from '../api.js'
import type { Catalog } from '../catalog.js'
import { destroySession } from '../commands/session.js'
import type { Session } from './types.js'

/** The subset of the telemetry logger that the reaper uses. */
export interface ReaperLog {
  warn(message: string, fields: Readonly<Record<string, unknown>>): void
}

export interface SessionReaperDeps {
  readonly catalog: Pick<Catalog, 'followSessions'> & Pick<CatalogWrites, 'execute'>
  readonly clock: Clock
  readonly log?: ReaperLog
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
  const subscription = deps.catalog.followSessions(reaper)
  return {
    close: () => {
      subscription.close()
      reaper.close()
    },
  }
}

interface Due {
  readonly life: number
  at: number
  timer: Timer
}

class SessionReaper {
  readonly #deps: SessionReaperDeps
  readonly #due = new Map<string, Due>()

  constructor(deps: SessionReaperDeps) {
    this.#deps = deps
  }

  appeared(session: Session): void {
    const ttl = parseDuration(session.ttl) ?? 0
    if (ttl <= 0 || this.#due.has(session.id)) return
    const life = ttl * grace
    this.#due.set(session.id, { life, at: this.#deps.clock.monotonic() + life, timer: this.#arm(session.id, life) })
  }

  gone(id: string): void {
    this.#due.get(id)?.timer.cancel()
    this.#due.delete(id)
  }

  /** Does not reset the timer, which checks the deadline when it fires. */
  renewed(id: string): void {
    const due = this.#due.get(id)
    if (due !== undefined) due.at = this.#deps.clock.monotonic() + due.life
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
    const left = due.at - this.#deps.clock.monotonic()
    if (left > 0) {
      due.timer = this.#arm(id, left)
      return
    }
    try {
      await this.#deps.catalog.execute(destroySession(id, () => this.#isExpired(id)))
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
