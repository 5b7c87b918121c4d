import type { CheckStatus } from '../model/catalog/health.js'
import type { Check, Instance } from './types.js'

/**
 * Whether all service and node checks are passing, as `?passing` and `only_passing` require. True if there are no
 * checks.
 */
export const isPassing = (instance: Instance): boolean => instance.checks.every(check => check.status === 'passing')

/**
 * Returns the worst status, or passing if there are no checks. Ignores unknown statuses, which external registrations
 * may have.
 */
export function worstStatus(checks: readonly Pick<Check, 'status'>[]): CheckStatus {
  let worst: CheckStatus = 'passing'
  for (const { status } of checks) {
    if (status === 'critical') return 'critical'
    if (status === 'warning') worst = 'warning'
  }
  return worst
}
