import { isMaintenanceCheck, type CheckStatus } from '../model/catalog/health.js'
import type { Check, Instance } from './types.js'

/** The aggregated status of checks for `/v1/agent/health` and the UI; '' when a check has an unknown status. */
export type AggregatedStatus = CheckStatus | 'maintenance' | ''

type CheckIdAndStatus = Pick<Check, 'id' | 'status'>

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

/** Like {@link worstStatus}, but maintenance takes precedence, and an unknown status yields ''. */
export function aggregatedStatus(checks: readonly CheckIdAndStatus[]): AggregatedStatus {
  if (checks.some(check => !isMaintenanceCheck(check.id) && !['passing', 'warning', 'critical'].includes(check.status)))
    return ''
  return checks.some(check => isMaintenanceCheck(check.id)) ? 'maintenance' : worstStatus(checks)
}
