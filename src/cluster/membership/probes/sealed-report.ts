import { createCipheriv, createDecipheriv, createHmac, randomBytes } from 'node:crypto'
import { isCheckStatus } from '../../../model/catalog/health.js'
import { maxReportedEntries, type ReportedCheck, type StatusReport } from '../../../model/catalog/status-report.js'
import { invalidMessage, MessageReader } from '../../rpc/index.js'

/*
 * A status report passes through witnesses, and any agent may send a probe. It is therefore encrypted and authenticated
 * with a key that is derived from the probe key and the nonce, so that others can neither read, forge nor replay it.
 */

const cipher = 'aes-256-gcm'
const [ivBytes, tagBytes] = [12, 16]
/** The longest sealed report that is relayed, in characters. */
const maxLength = 1024 * 1024

const keyOf = (probeKey: string, nonce: string): Buffer =>
  createHmac('sha256', probeKey)
    .update(JSON.stringify(['status report', nonce]))
    .digest()

export function sealReport(probeKey: string, nonce: string, report: StatusReport): string {
  const iv = randomBytes(ivBytes)
  const sealer = createCipheriv(cipher, keyOf(probeKey, nonce), iv)
  const data = [sealer.update(JSON.stringify(report)), sealer.final()]
  return Buffer.concat([iv, sealer.getAuthTag(), ...data]).toString('base64')
}

/** Returns a sealed report from a message, or '' for anything else. */
export const readSealedReport = (value: unknown): string =>
  typeof value === 'string' && value.length <= maxLength ? value : ''

/** Returns undefined unless the report was sealed with this key and nonce, and is valid. */
export function openReport(probeKey: string, nonce: string, sealed: string): StatusReport | undefined {
  const bytes = Buffer.from(sealed, 'base64')
  try {
    const opener = createDecipheriv(cipher, keyOf(probeKey, nonce), bytes.subarray(0, ivBytes), {
      authTagLength: tagBytes,
    })
    opener.setAuthTag(bytes.subarray(ivBytes, ivBytes + tagBytes))
    const json = Buffer.concat([opener.update(bytes.subarray(ivBytes + tagBytes)), opener.final()]).toString()
    const report = new MessageReader(JSON.parse(json), 'a status report')
    return {
      checks: report.list('checks', maxReportedEntries, readCheck),
      ...(report.has('services') && { services: report.list('services', maxReportedEntries, String) }),
    }
  } catch {
    return undefined
  }
}

function readCheck(value: unknown): ReportedCheck {
  const [id, serviceId, status] = (Array.isArray(value) ? value : []) as readonly unknown[]
  if (typeof id === 'string' && typeof serviceId === 'string' && typeof status === 'string' && isCheckStatus(status))
    return [id, serviceId, status]
  throw invalidMessage('a status report has an invalid check')
}
