import { DenialHistory, type DenialRecord } from '../../policy/index.js'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { retryDelay } from '../../lib/async/retry-delay.js'
import { isUnreachable } from '../rpc/index.js'
import type { ServerPool } from '../client/server-pool.js'
import { denialMethods, toSentDenials } from './denial-messages.js'

export interface DenialReporterDeps {
  readonly pool: Pick<ServerPool, 'call'>
  /** Returns the secret of a token used on this agent, or undefined if it is not cached. */
  readonly secretOf: (accessor: string) => string | undefined
  readonly clock: Clock
}

/**
 * Delay between reports, in ms. The first is sent quickly, for an operator investigating a failure. With repeated
 * denials, each of possibly thousands of agents backs off to two reports a minute.
 */
const reportDelayMs = { min: 100, max: 30_000 }
/** The backoff resets after this many intervals without a denial. */
const quietIntervals = 10

/**
 * Reports this agent's ACL denials to a server, so that they can be queried centrally. Each report is sent with the
 * denied token and contains the denials since the previous report.
 */
export class DenialReporter {
  readonly #deps: DenialReporterDeps
  #queued: DenialHistory
  #timer: Timer | undefined
  /** Reports since the last backoff reset, and the monotonic time at which the latest was due. */
  #reports = 0
  #lastDueAt = -Infinity
  #closed = false

  constructor(deps: DenialReporterDeps) {
    this.#deps = deps
    this.#queued = this.#empty()
  }

  /** Queues a denial for the next report. */
  readonly add = (accessor: string, denial: DenialRecord): void => {
    this.#queued.add(accessor, denial)
    this.#schedule()
  }

  close(): void {
    this.#closed = true
    this.#timer?.cancel()
  }

  #empty(): DenialHistory {
    return new DenialHistory(() => this.#deps.clock.now())
  }

  #schedule(): void {
    if (this.#timer !== undefined || this.#closed) return
    const { clock } = this.#deps
    const quiet = clock.monotonic() - this.#lastDueAt
    this.#reports = quiet > quietIntervals * retryDelay(reportDelayMs, this.#reports) ? 1 : this.#reports + 1
    const pause = retryDelay(reportDelayMs, this.#reports)
    this.#lastDueAt = clock.monotonic() + pause
    this.#timer = clock.after(pause, () => {
      void this.#report().then(() => {
        this.#timer = undefined
        if (this.#queued.recent().size > 0) this.#schedule()
      })
    })
  }

  /** Sends the queued denials. They stay queued if no server is reachable. */
  async #report(): Promise<void> {
    const { pool, secretOf, clock } = this.#deps
    const queued = this.#queued.recent()
    this.#queued = this.#empty()
    let isReachable = true
    for (const [accessor, denials] of queued) {
      const token = secretOf(accessor)
      if (token === undefined) continue
      try {
        const body = { denials: toSentDenials(denials, clock.now()) }
        if (isReachable) await denialMethods.report.callServer(pool, body, { token })
      } catch (error) {
        // Do not retry a report that a server rejected.
        if (isUnreachable(error)) isReachable = false
      }
      if (!isReachable) for (const denial of denials) this.#queued.add(accessor, denial)
    }
  }
}
