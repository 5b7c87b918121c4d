import type { AgentError } from './agent-error.js'
import { backOff } from './pause.js'

/** Receives a failure that the client does not throw. */
export type Warn = (error: AgentError) => void

/** Paces the retries of one loop, and reports why it retries. */
export class Retries {
  readonly #report: Warn
  /** One report for each status: an outage does not flood the log, and does not hide a denial that follows it. */
  readonly #reported = new Set<number | undefined>()
  #failures = 0

  constructor(report: Warn) {
    this.#report = report
  }

  /** Records a failure, and returns the delay before the next attempt, in milliseconds. */
  failed(error: AgentError): number {
    if (!this.#reported.has(error.status)) this.#report(error)
    this.#reported.add(error.status)
    return backOff(this.#failures++)
  }

  succeeded(): void {
    this.#reported.clear()
    this.#failures = 0
  }
}
