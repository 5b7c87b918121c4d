import { Refusals, ruleFor, type AccessDenied } from '../acl/index.js'
import type { Clock } from '../common/clock.js'
import type { DnsRefused } from '../dns/index.js'
import { Repeats, type Logger } from '../telemetry/index.js'

/** Records a denied sync of a node's entries without logging it, since that node's agent logs it. */
export const rememberedBy =
  (refusals: Refusals) =>
  ({ accessor, lacked }: AccessDenied): void => {
    refusals.remember(accessor, lacked)
  }

/** Records results hidden from DNS as denials. */
export const refusedOverDns =
  (refusals: Refusals): DnsRefused =>
  (accessor, resource, name) => {
    refusals.add(accessor, { resource, access: 'read', name, isPrefix: false }, { over: 'DNS' })
  }

/** Maximum number of token and permission pairs that the log tracks separately. */
const maxReasons = 1000

/**
 * Opens the record of ACL denials. Logs the first denial for each token and permission, then a count once a minute, so
 * that a client trying many names cannot flood the log.
 */
export function openRefusals(clock: Clock, log: Logger): Refusals {
  const repeats = new Repeats(log, clock, maxReasons)
  return new Refusals(
    () => clock.now(),
    (accessor, lacked, where) => {
      const { resource, access, name } = lacked
      repeats.tell('warn', 'access denied by ACLs', `${accessor} ${resource}:${access}`, {
        accessor,
        needs: `${resource}:${access}`,
        ...(name !== undefined && { name }),
        rule: ruleFor(lacked),
        ...where,
      })
    },
  )
}
