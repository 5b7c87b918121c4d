import { DenialTracker, ruleFor, type AccessDenied } from '../../policy/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { DnsDenialListener } from '../../dns/index.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'

/** Records a denied sync of a node's entries without logging it, since that node's agent logs it. */
export const recordSyncDenial =
  (denials: DenialTracker) =>
  ({ accessor, missing }: AccessDenied): void => {
    denials.addWithoutLogging(accessor, missing)
  }

/** Records results hidden from DNS as denials. */
export const recordDnsDenial =
  (denials: DenialTracker): DnsDenialListener =>
  (accessor, resource, name) => {
    denials.add(accessor, { resource, access: 'read', name, isPrefix: false }, { over: 'DNS' })
  }

/** Maximum number of token and permission pairs that the log tracks separately. */
const maxLogKeys = 1000

/**
 * Creates the ACL denial tracker. Logs the first denial for each token and permission, then a count once a minute, so
 * that a client trying many names cannot flood the log.
 */
export function openDenials(clock: Clock, log: Logger): DenialTracker {
  const dedupLog = new DeduplicatingLog(log, clock, maxLogKeys)
  return new DenialTracker(
    () => clock.now(),
    (accessor, missing, where) => {
      const { resource, access, name } = missing
      dedupLog.log('warn', 'access denied by ACLs', `${accessor} ${resource}:${access}`, {
        accessor,
        needs: `${resource}:${access}`,
        ...(name !== undefined && { name }),
        rule: ruleFor(missing),
        ...where,
      })
    },
  )
}
