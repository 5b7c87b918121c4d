import { AccessDenied, type MissingPermission } from './missing-permission.js'
import { DenialHistory, type DenialRecord, type DenialsByAccessor } from './denial-history.js'

/** Log fields that describe the denied request. Must not contain secrets. */
export type DenialContext = Readonly<Record<string, string>>

export type DenialLogger = (accessor: string, missing: MissingPermission, context: DenialContext) => void

/** Logs this agent's ACL denials and retains them for an hour. Never stores secrets. */
export class DenialTracker {
  readonly #history: DenialHistory
  readonly #now: () => number
  readonly #logDenial: DenialLogger
  #listener: ((accessor: string, denial: DenialRecord) => void) | undefined

  /** @param now returns Unix milliseconds */
  constructor(now: () => number, logDenial: DenialLogger) {
    this.#history = new DenialHistory(now)
    this.#now = now
    this.#logDenial = logDenial
  }

  /** Records the error if it is an ACL denial, and ignores it otherwise. */
  recordError(error: unknown, context: DenialContext): void {
    if (error instanceof AccessDenied) this.add(error.accessor, error.missing, context)
  }

  /** @param accessor accessor ID of the denied token, or '' if there is none */
  add(accessor: string, missing: MissingPermission, context: DenialContext): void {
    this.#logDenial(accessor, missing, context)
    this.addWithoutLogging(accessor, missing)
  }

  /** Records a denial without logging it. */
  addWithoutLogging(accessor: string, permission: MissingPermission): void {
    const denial = { permission, count: 1, last: this.#now() }
    this.#history.add(accessor, denial)
    this.#listener?.(accessor, denial)
  }

  /** Records denials that another agent reported and has already logged. */
  addReported(accessor: string, denials: readonly DenialRecord[]): void {
    for (const denial of denials) this.#history.add(accessor, denial)
  }

  /** Sets the listener for this agent's denials. */
  setListener(listener: (accessor: string, denial: DenialRecord) => void): void {
    this.#listener = listener
  }

  /** Returns the denials of the last hour. */
  recent(): DenialsByAccessor {
    return this.#history.recent()
  }
}
