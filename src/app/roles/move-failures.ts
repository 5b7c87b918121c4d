import type { Clock } from '../../lib/async/clock.js'
import { MusterError, errorMessage } from '../../lib/errors.js'

/** An error is persistent after this many attempts in a row, or once the server has been unavailable for this long. */
const persistentAfter = { attempts: 3, ms: 15_000 }
/** How long a server rejects other servers after a reverted move. It doubles, because each move causes downtime. */
const retryMs = { first: 60_000, max: 3_600_000 }

export interface MoveFailure {
  readonly cause: string
  readonly remedy: string
  /** Whether the agent is a single server again. Otherwise it is still trying, and serves nothing. */
  readonly isReverted: boolean
}

/** Tracks the failures of the move from LMDB to etcd, across the agent's restarts within one process. */
export class MoveFailures {
  readonly #clock: Pick<Clock, 'monotonic'>
  #last: MoveFailure | undefined
  #attempts = 0
  #startedAt = 0
  #reverts = 0
  #retryAt = 0

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock
  }

  /** The latest failure, until a move succeeds or the process exits. */
  get last(): MoveFailure | undefined {
    return this.#last
  }

  /** The failure that forbids another move for now. */
  get blocking(): MoveFailure | undefined {
    return this.#clock.monotonic() < this.#retryAt ? this.#last : undefined
  }

  /** Whether further attempts are unlikely to succeed. */
  get isPersistent(): boolean {
    return this.#attempts >= persistentAfter.attempts || this.#clock.monotonic() - this.#startedAt >= persistentAfter.ms
  }

  started(): void {
    this.#attempts = 0
    this.#startedAt = this.#clock.monotonic()
  }

  attemptFailed(error: unknown): void {
    this.#attempts++
    const remedy = `${hintOf(error)}; to serve the catalog meanwhile, restart this server without bootstrap_expect and retry_join`
    this.#last = { cause: errorMessage(error), remedy, isReverted: false }
  }

  reverted(error: unknown): MoveFailure {
    const delay = Math.min(retryMs.first * 2 ** this.#reverts++, retryMs.max)
    this.#retryAt = this.#clock.monotonic() + delay
    const remedy = `${hintOf(error)}; the move is tried again after ${delay / 60_000} min, or when this server is restarted`
    return (this.#last = { cause: errorMessage(error), remedy, isReverted: true })
  }

  succeeded(): void {
    this.#last = undefined
  }
}

const hintOf = (error: unknown): string =>
  (error instanceof MusterError ? error.hint : undefined) ?? 'see the log of the server'
