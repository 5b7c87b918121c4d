import type { Clock } from '../../lib/async/clock.js'
import { FairQuota } from '../../lib/async/fair-quota.js'
import { errorCode, MusterError } from '../../lib/errors.js'
import type { Problem } from '../../lib/problem.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import type { Callers } from '../access/caller.js'
import type { ApiResponse } from '../response/api-response.js'
import { describeCaller } from './caller-key.js'
import { tooManyRequests } from './request-limits.js'

const maxWatches = 65_536
/** A caller with no more than this many, such as the holder of a lock, has priority at an older server. */
const fewWatches = 16
const retryAfterMs = 5000

/** Limits the blocking queries that this agent forwards at one time, and reports the callers that it rejects. */
export class WatchLimit {
  readonly #quota: FairQuota
  readonly #log: DeduplicatingLog
  readonly #overLimit: MusterError
  #lastError: MusterError

  constructor({ clock, log }: { readonly clock: Clock; readonly log: Logger }, max = maxWatches) {
    this.#quota = new FairQuota(clock, max)
    this.#log = new DeduplicatingLog(log, clock)
    this.#lastError = this.#overLimit = new MusterError('HTTP_WATCH_LIMIT', 'too many blocking queries', {
      hint: `watch a prefix instead of many single keys, or use more agents; an agent forwards ${max} blocking queries. A single caller gets at most half of them, two callers get a third each, and so on`,
    })
  }

  /** Counts a blocking query while `forward` runs. Resolves to a 429 response if it cannot be sent. */
  async run<Result>(
    caller: string,
    forward: (hasFewWatches: boolean) => Promise<Result>,
  ): Promise<Result | ApiResponse> {
    if (!this.#quota.take(caller, 1)) return this.#reject(this.#overLimit)
    try {
      return await forward(this.#quota.heldBy(caller) <= fewWatches)
    } catch (error) {
      if (errorCode(error) !== 'CLUSTER_OLD_SERVER') throw error
      this.#quota.recordRejection(caller)
      return this.#reject(error as MusterError)
    } finally {
      this.#quota.release(caller, 1)
    }
  }

  problems(callers: Pick<Callers, 'enforced' | 'of'>): readonly Problem[] {
    const { message, hint = '' } = this.#lastError
    return this.#quota.rejected().map(caller => ({
      code: 'watch-limit',
      subject: describeCaller(caller, callers),
      cause: `some of its watches are rejected, so it learns of changes late: ${message}`,
      remedy: hint,
    }))
  }

  #reject(error: MusterError): ApiResponse {
    const { code, message, hint = '' } = (this.#lastError = error)
    this.#log.log('warn', 'rejected a blocking query', code, { reason: message, hint })
    return tooManyRequests(message, retryAfterMs, hint)
  }
}
