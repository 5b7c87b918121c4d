import { MusterError } from '../../../lib/errors.js'
import type { Clock } from '../../../lib/async/clock.js'
import type { CheckStatus } from '../../../model/catalog/health.js'
import { RunRecord, type Runs } from '../../../model/run-record.js'
import type { CheckDefinition } from '../../schema/index.js'
import type { Scheduled } from '../../due-heap.js'
import { Schedule } from '../../schedule.js'
import type { CheckResult, ResumedState } from '../../types.js'
import { redefine } from '../../redefine.js'
import { firstBytes } from '../../../lib/http/first-bytes.js'
import { critical } from '../../results.js'

/** An expiry that was ignored is tried again after the TTL, or at most this many milliseconds. */
const maxExtensionMs = 60_000

class TtlCheck implements Scheduled {
  due = 0
  heapIndex = -1
  definition: CheckDefinition
  readonly ttl: number
  readonly runs = new RunRecord()
  lastOutput: string
  constructor(definition: CheckDefinition, ttl: number, lastOutput: string) {
    this.definition = definition
    this.ttl = ttl
    this.lastOutput = lastOutput
  }
}

/** TTL checks: the application reports the status, and the check turns critical when an update is overdue. */
export class TtlChecks {
  readonly #clock: Clock
  readonly #report: (definition: CheckDefinition, result: CheckResult) => void
  readonly #checks = new Map<string, TtlCheck>()
  readonly #schedule: Schedule<TtlCheck>

  /** @param ignoresFailure whether the agent itself is to blame for the expiry of a check */
  constructor(
    clock: Clock,
    report: (definition: CheckDefinition, result: CheckResult) => void,
    ignoresFailure: (checkId: string) => boolean,
  ) {
    this.#clock = clock
    this.#report = report
    this.#schedule = new Schedule<TtlCheck>(clock, check => {
      if (ignoresFailure(check.definition.id))
        this.#schedule.set(check, clock.monotonic() + Math.min(check.ttl, maxExtensionMs))
      else report(check.definition, critical(expiredOutput(check.lastOutput)))
    })
  }

  /** The check expires after `ttl`, or at the restored deadline if that is earlier. */
  start(definition: CheckDefinition, ttl: number, resume: ResumedState | undefined): void {
    const check = new TtlCheck(definition, ttl, resume?.output ?? '')
    this.#checks.set(definition.id, check)
    const remainingMs = resume?.ttlExpires === undefined ? ttl : Math.min(ttl, resume.ttlExpires - this.#clock.now())
    this.#schedule.set(check, this.#clock.monotonic() + remainingMs)
  }

  redefine(definition: CheckDefinition): void {
    redefine(this.#checks, definition)
  }

  stop(id: string): void {
    const check = this.#checks.get(id)
    if (check === undefined) return
    this.#checks.delete(id)
    this.#schedule.remove(check)
  }

  /** @throws MusterError CHECK_NOT_TTL */
  heartbeat(id: string, status: CheckStatus, output: string): void {
    const check = this.#checks.get(id)
    if (check === undefined) {
      throw new MusterError('CHECK_NOT_TTL', `CheckID "${id}" does not have associated TTL`, {
        hint: 'use the ID of a check with "ttl"; GET /v1/agent/checks lists the IDs',
      })
    }
    check.lastOutput = firstBytes(output, check.definition.outputMaxSize)
    this.#schedule.set(check, this.#clock.monotonic() + check.ttl)
    check.runs.add(this.#clock.monotonic(), status)
    this.#report(check.definition, { status, output: check.lastOutput })
  }

  runsOf(id: string): Runs | undefined {
    return this.#checks.get(id)?.runs
  }

  /** Returns the deadline in Unix milliseconds, or undefined if the check has expired or does not exist. */
  deadline(id: string): number | undefined {
    const check = this.#checks.get(id)
    if (check === undefined || check.heapIndex < 0) return undefined
    return Math.round(this.#clock.now() + check.due - this.#clock.monotonic())
  }

  close(): void {
    this.#checks.clear()
    this.#schedule.close()
  }
}

/** A check that expired before a restart already has this output. */
function expiredOutput(last: string): string {
  if (last.startsWith(expired)) return last
  return last === '' ? expired : `${expired} (last output before timeout follows): ${last}`
}

const expired = 'TTL expired'
