import { isMaintenanceCheck, serfHealthCheckId, type CheckStatus } from '../model/catalog/health.js'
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

/** Whether an instance is in maintenance or on a failed node. Neither can be the result of a broken check. */
export const isOutOfService = ({ checks }: Instance): boolean =>
  checks.some(({ id, status }) => isMaintenanceCheck(id) || (id === serfHealthCheckId && status === 'critical'))

/**
 * Selects the instances for `dns_config.serve_critical` when none is healthy. Those that only `only_passing` excludes
 * are better than critical ones.
 */
export function lastResort(instances: readonly Instance[], ignoredChecks: readonly string[] = []): readonly Instance[] {
  const usable = instances.filter(one => !isOutOfService(one))
  const warning = usable.filter(({ checks }) =>
    checks.every(({ id, status }) => status !== 'critical' || ignoredChecks.includes(id)),
  )
  return warning.length > 0 ? warning : usable
}
