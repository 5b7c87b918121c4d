import type { Clock } from '../../lib/async/clock.js'
import { errorMessage } from '../../lib/errors.js'
import type { Problem } from '../../lib/problem.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import { isAclError } from '../../model/acl/access.js'

/** Only a lookup shows whether a failover works, so a failure that no lookup repeats expires after this many ms. */
const retentionMs = 60_000

const remedies = {
  rejected:
    'a local token is valid only in its own datacenter. For DNS, run "muster acl agent-tokens" on this server; give an application, or a query with a token of its own, a token that was created without -local',
  down: 'check that the servers of that datacenter are reachable and have a leader: "muster members -wan" lists them',
}

interface Failure {
  readonly problem: Problem
  readonly at: number
  readonly rejectedToken: string | undefined
}

/** Logs the failovers that another datacenter did not run, and lists the latest for each datacenter as a problem. */
export class FailoverFailures {
  readonly #latest = new Map<string, Failure>()
  readonly #clock: Clock
  readonly #log: DeduplicatingLog

  constructor(clock: Clock, log: Logger) {
    this.#clock = clock
    this.#log = new DeduplicatingLog(log, clock)
  }

  /** @param error undefined if no server has responded */
  onFailure(datacenter: string, token: string, error: unknown): void {
    const isRejected = isAclError(error)
    const reason = error === undefined ? 'none of its servers responded' : errorMessage(error)
    this.#log.log('warn', 'failed to run a prepared query in another datacenter', `${datacenter} ${isRejected}`, {
      datacenter,
      error: reason,
    })
    const problem: Problem = {
      code: 'query-failover-failed',
      subject: datacenter,
      cause: `a prepared query could not fail over to ${datacenter}${isRejected ? ', which rejected the token' : ''}: ${reason}`,
      remedy: isRejected ? remedies.rejected : remedies.down,
    }
    this.#latest.set(datacenter, {
      problem,
      at: this.#clock.monotonic(),
      rejectedToken: isRejected ? token : undefined,
    })
  }

  /** The success of one token does not end the rejection of another token. */
  onSuccess(datacenter: string, token: string): void {
    if ((this.#latest.get(datacenter)?.rejectedToken ?? token) === token) this.#latest.delete(datacenter)
  }

  problems(): readonly Problem[] {
    const oldest = this.#clock.monotonic() - retentionMs
    return [...this.#latest.values()].flatMap(({ problem, at }) => (at > oldest ? problem : []))
  }
}
