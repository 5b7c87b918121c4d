import { firstLine } from '../../lib/text/first-line.js'
import { printable } from '../../lib/text/printable.js'
import type { Clock } from '../../lib/async/clock.js'
import { BurstLog, type Logger } from '../../lib/telemetry/index.js'
import type { CheckStatus } from '../../model/catalog/health.js'
import type { LocalCheck } from '../api.js'
import type { LocalState } from '../local-state.js'

const maxOutputLength = 200

/** Returns the first line of a check's output for the log, truncated and with control characters escaped. */
export function summarizeOutput(output: string): string {
  const line = printable(firstLine(output))
  return line.length > maxOutputLength ? `${line.slice(0, maxOutputLength)}…` : line
}

function checkFields({ id, serviceId, serviceName }: LocalCheck): Readonly<Record<string, string>> {
  const service =
    serviceId === '' ? {} : { service: serviceId, ...(serviceName !== serviceId && { name: serviceName }) }
  return { check: id, ...service }
}

/** Logs every check status change, as a warning if the check became critical. Ignores output-only changes. */
export function logStatusChanges(local: LocalState, log: Logger): { close(): void } {
  return local.subscribe(({ kind, id, old }) => {
    const check = kind === 'check' ? local.checks().get(id) : undefined
    if (check === undefined || old === undefined) return
    log[check.status === 'critical' ? 'warn' : 'info']('check status changed', {
      ...checkFields(check),
      old,
      new: check.status,
      output: summarizeOutput(check.output),
    })
  })
}

/**
 * Logs the first result of a new or changed check if that is a failure. A check starts as critical, so such a result
 * is usually no status change.
 */
export class FirstFailureLog {
  readonly #local: LocalState
  readonly #log: BurstLog
  /** The IDs of the checks that have had no result since they were registered. */
  readonly #waiting = new Set<string>()

  constructor(local: LocalState, log: Logger, clock: Clock) {
    this.#local = local
    this.#log = new BurstLog(log, clock, { level: 'warn', summary: 'more checks failed at their first run' })
    local.subscribe(({ kind, id, op }) => {
      if (kind === 'check' && op === 'put') this.#waiting.add(id)
      if (kind === 'check' && op === 'gone') this.#waiting.delete(id)
    })
  }

  /** Call it with each result, before the local state gets it. */
  record(id: string, status: CheckStatus, output: string): void {
    if (!this.#waiting.delete(id) || status === 'passing') return
    const check = this.#local.checks().get(id)
    if (check?.status === status)
      this.#log.log('check failed at its first run', { ...checkFields(check), status, output: summarizeOutput(output) })
  }

  close(): void {
    this.#log.flush()
  }
}
