import type { CheckStatus } from '../../../model/catalog/health.js'
import type { PolledOptions } from '../../schema/index.js'

type Options = Extract<PolledOptions, { type: 'tls' }>

export const day = 86_400_000

/** The default limits are meant for a certificate of this lifetime, which is renewed when a third of it is left. */
const usualLifetimeMs = 90 * day

/**
 * Returns the status of a chain that expires in `remainingMs`.
 * @param lifetimeMs of the server's own certificate. A shorter one than usual shrinks the default limits in proportion.
 */
export function statusOfExpiry(options: Options, remainingMs: number, lifetimeMs: number): CheckStatus {
  const scale = Math.min(lifetimeMs / usualLifetimeMs, 1)
  const criticalMs = options.criticalDays * day * (options.hasDefaultCritical === true ? scale : 1)
  const warningMs = options.warningDays * day * (options.hasDefaultWarning === true ? scale : 1)
  if (remainingMs < criticalMs) return 'critical'
  return remainingMs < warningMs ? 'warning' : 'passing'
}
