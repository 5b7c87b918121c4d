import type { Clock } from '../lib/async/clock.js'
import type { ProblemReport } from './report.js'

export interface HeldReport {
  /** The node ID of the agent. */
  readonly id: string
  /** Milliseconds since it arrived. */
  readonly age: number
  readonly report: ProblemReport
}

/** What one server contributes to the status. */
export interface ServerReports {
  /** Its own report, and those of the client agents that send it their heartbeats. */
  readonly reports: readonly HeldReport[]
  /** Absent unless it schedules snapshots. `age` is that of the last one in milliseconds, if there is one. */
  readonly snapshots?: { readonly age?: number | undefined } | undefined
}

/** The latest report of each agent that sends its heartbeats to this server, until that report expires. */
export class ReportTable {
  readonly #clock: Clock
  /** In the order of their arrival. Times are monotonic. */
  readonly #reports = new Map<
    string,
    { readonly at: number; readonly expiresAt: number; readonly report: ProblemReport }
  >()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** @param ttl for how many milliseconds the report is valid */
  set(id: string, report: ProblemReport | undefined, ttl: number): void {
    const at = this.#clock.monotonic()
    this.#reports.delete(id)
    if (report !== undefined) this.#reports.set(id, { at, expiresAt: at + ttl, report })
    for (const [oldest, { expiresAt }] of this.#reports) {
      if (expiresAt > at) break
      this.#reports.delete(oldest)
    }
  }

  list(): readonly HeldReport[] {
    const now = this.#clock.monotonic()
    return [...this.#reports].flatMap(([id, { at, expiresAt, report }]) =>
      expiresAt > now ? { id, age: Math.round(now - at), report } : [],
    )
  }
}
