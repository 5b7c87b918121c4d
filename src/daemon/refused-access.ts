import { Refusals, ruleFor, type AccessDenied } from '../acl/index.js'
import type { Clock } from '../common/clock.js'
import type { DnsRefused } from '../dns/index.js'
import { Repeats, type Logger } from '../telemetry/index.js'

/** What the entries of a node were refused for is logged by their agent, and remembered here. */
export const rememberedBy =
  (refusals: Refusals) =>
  ({ accessor, lacked }: AccessDenied): void => {
    refusals.remember(accessor, lacked)
  }

/** What DNS does not show counts as well. */
export const refusedOverDns =
  (refusals: Refusals): DnsRefused =>
  (accessor, resource, name) => {
    refusals.add(accessor, { resource, access: 'read', name, isPrefix: false }, { over: 'DNS' })
  }

/** How many tokens with how many kinds of refusals are told apart in the log. */
const maxReasons = 1000

/**
 * The memory of what is refused for want of rights, which also tells the log: once for each token and kind of right,
 * and from then on once a minute how often. Whoever asks for one name after the other fills no log.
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
