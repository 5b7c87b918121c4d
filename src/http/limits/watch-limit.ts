import type { Clock } from '../../lib/async/clock.js'
import { FairQuota } from '../../lib/async/fair-quota.js'
import type { Problem } from '../../lib/problem.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import type { Callers } from '../access/caller.js'
import type { ApiResponse } from '../response/api-response.js'
import { describeCaller } from './caller-key.js'
import { tooManyRequests } from './request-limits.js'

const maxWatches = 65_536
const retryAfterMs = 5000
const reason = 'too many blocking queries'

/** Limits the blocking queries that this agent forwards at one time, and reports the callers that it rejects. */
export class WatchLimit {
  readonly #quota: FairQuota
  readonly #log: DeduplicatingLog
  readonly #hint: string

  constructor({ clock, log }: { readonly clock: Clock; readonly log: Logger }, max = maxWatches) {
    this.#quota = new FairQuota(clock, max)
    this.#log = new DeduplicatingLog(log, clock)
    this.#hint = `watch a prefix instead of many single keys, or use more agents; an agent forwards ${max} blocking queries. A single caller gets at most half of them, two callers get a third each, and so on`
  }

  /** Counts a blocking query while `forward` runs. Resolves to a 429 response if it cannot be sent. */
  async run<Result>(caller: string, forward: () => Promise<Result>): Promise<Result | ApiResponse> {
    if (!this.#quota.take(caller, 1)) {
      this.#log.log('warn', 'rejected a blocking query', reason, { reason, hint: this.#hint })
      return tooManyRequests(reason, retryAfterMs, this.#hint)
    }
    try {
      return await forward()
    } finally {
      this.#quota.release(caller, 1)
    }
  }

  problems(callers: Pick<Callers, 'enforced' | 'of'>): readonly Problem[] {
    return this.#quota.rejected().map(caller => ({
      code: 'watch-limit',
      subject: describeCaller(caller, callers),
      cause: `some of its watches are rejected, so it learns of changes late: ${reason}`,
      remedy: this.#hint,
    }))
  }
}
