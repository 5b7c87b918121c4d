import type { Clock, Timer } from '../../lib/async/clock.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { killGraceMs, lockDelayMs, responseTimeout } from './types.js'

/** Allows for late timers, and for the lock delay starting one commit before the session ends. */
const marginMs = 1000

/**
 * How long a program may run after the last confirmed request was sent. The servers can end a session at any moment, so
 * only the lock delay protects its holder. See docs/decisions/0030-lock-deadline.md.
 */
export const deadlineMs = lockDelayMs - killGraceMs - marginMs

const intervalMs = 1000

/** Resolves with true if the servers confirm that the session still exists. */
type Confirmation = (signal: AbortSignal) => Promise<boolean>

export interface DeadlineDeps {
  /** Tried first, because neither a rate limit nor a busy server holds back a renewal. */
  readonly renew: Confirmation
  /** A consistent read. After an election it succeeds before any server has taken over the renewals. */
  readonly read: Confirmation
  readonly clock: Clock
}

/** Confirms a held lock every second, until the deadline passes or it is closed. */
export class Deadline {
  readonly #deps: DeadlineDeps
  readonly #expired = new AbortController()
  readonly #closed = closingController()
  #confirmedAt = -Infinity
  #expiry: Timer | undefined
  #nextAttempt: Timer | undefined
  #onFirstResult: (isConfirmed: boolean) => void = () => undefined

  constructor(deps: DeadlineDeps) {
    this.#deps = deps
  }

  /** Aborts when the program must stop. */
  get expired(): AbortSignal {
    return this.#expired.signal
  }

  /** Resolves with true at the first confirmation, or with false if the deadline passes or is closed before it. */
  start(): Promise<boolean> {
    return new Promise(resolve => {
      this.#onFirstResult = resolve
      this.#expireFrom(this.#deps.clock.monotonic())
      this.#attempt(-Infinity)
    })
  }

  close(): void {
    this.#closed.abort()
    this.#expiry?.cancel()
    this.#nextAttempt?.cancel()
    this.#onFirstResult(false)
  }

  /** Attempts overlap, so that one that hangs on a failed server does not use up the deadline. */
  #attempt(previousAt: number): void {
    const { renew, read, clock } = this.#deps
    const now = clock.monotonic()
    void this.#confirm(renew, now)
    if (this.#confirmedAt < previousAt) void this.#confirm(read, now)
    this.#nextAttempt = clock.after(intervalMs, () => {
      this.#attempt(now)
    })
  }

  async #confirm(request: Confirmation, sentAt: number): Promise<void> {
    const { signal } = this.#closed
    const isConfirmed = await withTimeout(signal, responseTimeout, request).catch(() => false)
    if (!isConfirmed || signal.aborted || sentAt <= this.#confirmedAt) return
    this.#confirmedAt = sentAt
    this.#expireFrom(sentAt)
    this.#onFirstResult(true)
  }

  #expireFrom(time: number): void {
    const { clock } = this.#deps
    this.#expiry?.cancel()
    this.#expiry = clock.after(time + deadlineMs - clock.monotonic(), () => {
      this.close()
      this.#expired.abort()
    })
  }
}
