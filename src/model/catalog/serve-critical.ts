// The rule of `dns_config.serve_critical` and of the template function `serveCritical`. Pure.
import { grouped } from '../../lib/data/grouped.js'
import { isMaintenanceCheck, serfHealthCheckId } from './health.js'

/** `true` serves unhealthy instances when none is healthy, and a percentage when fewer than that share are. */
export type ServeCritical = boolean | `${number}%`

export const serveCriticalValues = 'true, false or a percentage from "1%" to "100%"'

export const isServeCritical = (value: unknown): value is ServeCritical =>
  typeof value === 'boolean' || (typeof value === 'string' && /^(?:[1-9]\d?|100)%$/.test(value))

/** `warning` is for an instance without a critical check, if the caller accepts only passing ones as healthy. */
export type InstanceHealth = 'healthy' | 'warning' | 'critical' | 'out-of-service'

interface CheckResult {
  readonly id: string
  readonly status: string
}

/** Whether an instance is in maintenance or on a failed node. Neither can be the result of a broken check. */
export const isOutOfService = (checks: readonly CheckResult[]): boolean =>
  checks.some(({ id, status }) => isMaintenanceCheck(id) || (id === serfHealthCheckId && status === 'critical'))

/** Classifies an instance that is not healthy. */
export function unhealthyState(checks: readonly CheckResult[]): InstanceHealth {
  if (isOutOfService(checks)) return 'out-of-service'
  return checks.some(({ status }) => status === 'critical') ? 'critical' : 'warning'
}

export interface Candidate {
  readonly health: InstanceHealth
  readonly priority: number
}

/**
 * Returns the candidates to serve, in their order. The healthy ones are always among them. While too few of those with
 * the best priority are healthy, it tries these steps in turn:
 * 1. It gives the healthy backups that priority too, one level at a time, and counts their level as well.
 * 2. It adds the candidates with a warning.
 * 3. It adds the critical ones.
 */
export function served<One extends Candidate>(candidates: readonly One[], setting: ServeCritical): readonly One[] {
  const healthy = candidates.filter(({ health }) => health === 'healthy')
  if (setting === false) return healthy
  const percent = setting === true ? 0 : Number.parseInt(setting)
  const isEnough = (count: number, total: number): boolean => count > 0 && count * 100 >= percent * total
  // An unhealthy candidate with a better priority would displace the healthy ones.
  const best = healthy.length === 0 ? 0 : healthy.reduce((lowest, one) => Math.min(lowest, one.priority), Infinity)
  const counted = candidates.filter(({ health, priority }) => health !== 'out-of-service' && priority >= best)
  const promoted = (chosen: readonly One[], upTo: number): readonly One[] =>
    chosen.map(one => (one.health === 'healthy' && one.priority <= upTo ? { ...one, priority: best } : one))

  const levels = [...grouped(counted, one => one.priority)].sort(([a], [b]) => a - b)
  let total = 0
  let healthyCount = 0
  for (const [priority, level] of levels) {
    total += level.length
    healthyCount += level.filter(({ health }) => health === 'healthy').length
    if (isEnough(healthyCount, total)) return promoted(healthy, priority)
  }
  const notCritical = counted.filter(({ health }) => health !== 'critical')
  return promoted(isEnough(notCritical.length, total) ? notCritical : counted, Infinity)
}

/**
 * Like {@link served}, for one DNS answer. A percentage counts only the candidates that can be in that answer.
 * @param recordOf returns what a candidate contributes; undefined if it has no address of the queried family
 */
export function servedForQuery<One extends Candidate>(
  candidates: readonly One[],
  setting: ServeCritical,
  recordOf: (candidate: One) => 'record' | 'alias' | undefined,
): readonly One[] {
  const inService = candidates.filter(({ health }) => health !== 'out-of-service')
  const having = (kind: 'record' | 'alias') => inService.filter(one => recordOf(one) === kind)
  // An address displaces every alias, so the two are not counted together.
  const groups = typeof setting === 'boolean' ? [] : [having('record'), having('alias')]
  const counted =
    groups.find(group => group.some(({ health }) => health === 'healthy'))
    ?? groups.find(group => group.length > 0)
    ?? inService
  return served(counted, setting)
}
