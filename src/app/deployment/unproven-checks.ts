import { isAdvisory, maintenanceCheckId, type LocalCheck } from '../../agent/index.js'
import type { UnsuccessfulCheck } from '../../checks/index.js'
import { maxDeploymentEntries, type UnprovenCheck } from '../../fleet/index.js'

/**
 * Returns the declared checks whose status does not show yet that a deployment works. An edited check retains its
 * status until it has run, and thresholds hide the failures that follow a success.
 * @param since when the previous deployment was complete, in monotonic ms
 */
export function unprovenChecks(
  unsuccessful: readonly UnsuccessfulCheck[],
  checks: Pick<ReadonlyMap<string, LocalCheck>, 'get' | 'has'>,
  since: number,
): readonly UnprovenCheck[] {
  const byService = new Map<string, UnprovenCheck>()
  for (const { id, changedAt, hasRun, hasPassed } of unsuccessful) {
    const check = checks.get(id)
    if (check?.origin.source.isDeclarative !== true || isAdvisory(check)) continue
    if (byService.get(check.serviceName)?.hasRun === true) continue
    const isDrained = [undefined, check.serviceId].some(serviceId => checks.has(maintenanceCheckId(serviceId)))
    if (!hasRun || (changedAt > since && !(hasPassed && isDrained)))
      byService.set(check.serviceName, { id, service: check.serviceName, hasRun })
  }
  const all = [...byService.values()]
  if (all.length <= maxDeploymentEntries) return all
  const rest = all.splice(maxDeploymentEntries - 1)
  return [...all, { id: '', service: '', hasRun: rest.some(({ hasRun }) => hasRun) }]
}
