// Applies the rule of `dns_config.serve_critical` to the entries of `/v1/health/service`. Pure.
import { servedForQuery, unhealthyState, type ServeCritical } from '../../model/catalog/serve-critical.js'
import { instanceAddressInFamily, recordKindOf, type Family } from '../../model/catalog/served-addresses.js'
import { defaultPriority } from '../../model/catalog/service-fields.js'
import { addressed } from '../services/service-address.js'
import { isHealthy, type HealthRow } from './health-row.js'

/** Returns the instances that DNS serves for a query of any type: the healthy ones, and those of last resort. */
export function servedRows(
  rows: readonly HealthRow[],
  setting: ServeCritical,
  onlyPassing: boolean,
): ReadonlySet<HealthRow> {
  const candidates = rows.map(row => {
    const checks = row.Checks.map(({ CheckID, Status }) => ({ id: CheckID, status: Status }))
    const health = isHealthy(row, onlyPassing) ? ('healthy' as const) : unhealthyState(checks)
    return { row, health, priority: row.Service.Priority ?? defaultPriority }
  })
  const recordIn = (family: Family, { Service, Node }: HealthRow) =>
    recordKindOf(instanceAddressInFamily(addressed(Service), addressed(Node), family))
  const results = [
    servedForQuery(candidates, setting, () => 'record'),
    servedForQuery(candidates, setting, ({ row }) => recordIn(4, row)),
    servedForQuery(candidates, setting, ({ row }) => recordIn(6, row)),
  ]
  return new Set(results.flat().map(({ row }) => row))
}
