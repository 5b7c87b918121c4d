import type { AutoJoin } from '../../auto-join/index.js'
import type { Problem } from '../../lib/problem.js'
import { joinFailureOf, summarizeFailures, type JoinFailure } from '../join-failure.js'

export const joinHint = 'check that a server is running and reachable, or join one with "muster join ADDRESS"'

export interface DiagnosisDeps {
  /** The auto-join entries of `retry_join`. */
  readonly autoJoin?: AutoJoin | undefined
  /** Adds the causes that only the agent's settings reveal. */
  readonly extendFailures?: (failures: readonly JoinFailure[]) => readonly JoinFailure[]
}

/**
 * Explains why a client agent has no server. If the agent has never known a server, the cause appears only in the
 * failure of its `retry_join`.
 */
export class ConnectionDiagnosis {
  readonly #deps: DiagnosisDeps
  #joinFailures: readonly JoinFailure[] = []

  constructor(deps: DiagnosisDeps) {
    this.#deps = deps
  }

  /** Records the outcome of an attempt of `retry_join`, and passes it on. */
  async observeJoin(attempt: Promise<number>): Promise<number> {
    try {
      const joined = await attempt
      this.reset()
      return joined
    } catch (error) {
      this.#joinFailures = [joinFailureOf(error)]
      throw error
    }
  }

  /** Call it when a server has responded. */
  reset(): void {
    this.#joinFailures = []
  }

  /** For the readiness, which needs no token and therefore omits the errors of auto-join. */
  unready(failure: JoinFailure): { readonly reason: string; readonly hint: string } {
    const { reason, hint } = this.#summarize(failure)
    return { reason: `no server is responding: ${reason}`, hint: hint || joinHint }
  }

  problem(failure: JoinFailure): Pick<Problem, 'cause' | 'remedy'> {
    const { reason, hint } = this.#summarize(failure)
    const reasons = [reason, ...(this.#deps.autoJoin?.failures ?? [])]
    return { cause: `no server accepts the heartbeats of this agent: ${reasons.join('; ')}`, remedy: hint || joinHint }
  }

  #summarize(failure: JoinFailure): { readonly reason: string; readonly hint: string } {
    const failures = [failure, ...this.#joinFailures]
    return summarizeFailures(this.#deps.extendFailures?.(failures) ?? failures)
  }
}
