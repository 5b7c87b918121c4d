import { firstLine } from '../../lib/text/first-line.js'
import { printable } from '../../lib/text/printable.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { LocalState } from '../local-state.js'

const maxOutputLength = 200

/** Returns the first line of a check's output for the log, truncated and with control characters escaped. */
export function summarizeOutput(output: string): string {
  const line = printable(firstLine(output))
  return line.length > maxOutputLength ? `${line.slice(0, maxOutputLength)}…` : line
}

/** Logs every check status change, as a warning if the check became critical. Ignores output-only changes. */
export function logStatusChanges(local: LocalState, log: Logger): { close(): void } {
  return local.subscribe(({ kind, id, old }) => {
    const check = kind === 'check' ? local.checks().get(id) : undefined
    if (check === undefined || old === undefined) return
    const { serviceId, serviceName, status, output } = check
    const service =
      serviceId === '' ? {} : { service: serviceId, ...(serviceName !== serviceId && { name: serviceName }) }
    log[status === 'critical' ? 'warn' : 'info']('check status changed', {
      check: id,
      ...service,
      old,
      new: status,
      output: summarizeOutput(output),
    })
  })
}
