import { isCheckStatus } from '../../../model/catalog/health.js'
import { maxReportedEntries, type ReportedCheck, type StatusReport } from '../../../model/catalog/status-report.js'
import { seal, unseal } from '../../sealing.js'
import { list, object, optional } from '../../../lib/json/decoders.js'
import { Mismatch } from '../../../lib/json/decode-error.js'
import { items } from '../../rpc/index.js'

/*
 * A status report passes through witnesses, and any agent may send a probe. It is therefore sealed for the
 * nonce of one probe, so that others can neither read, forge nor replay it.
 */

/** The longest sealed report that is relayed, in characters. */
const maxLength = 1024 * 1024

export const sealReport = (probeKey: string, nonce: string, report: StatusReport): string =>
  seal(probeKey, ['status report', nonce], report)

/** Returns a sealed report from a message, or '' for anything else. */
export const readSealedReport = (value: unknown): string =>
  typeof value === 'string' && value.length <= maxLength ? value : ''

const statusReport = object({
  checks: items(reportedCheck, maxReportedEntries),
  services: optional(list(String, maxReportedEntries)),
})

/** Returns undefined unless the report was sealed with this key and nonce, and is valid. */
export function openReport(probeKey: string, nonce: string, sealed: string): StatusReport | undefined {
  try {
    return statusReport(unseal(probeKey, ['status report', nonce], sealed))
  } catch {
    return undefined
  }
}

function reportedCheck(value: unknown): ReportedCheck {
  const [id, serviceId, status] = (Array.isArray(value) ? value : []) as readonly unknown[]
  if (typeof id === 'string' && typeof serviceId === 'string' && typeof status === 'string' && isCheckStatus(status))
    return [id, serviceId, status]
  throw new Mismatch('the status of a check', value)
}
