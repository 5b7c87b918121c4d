import { checkKeyOf, maintenanceCheckId } from '../agent/index.js'
import type { CatalogReads } from '../catalog/index.js'
import type { NodeDefinition } from '../config/index.js'
import { externalGroup, type ObservedCheck } from '../model/observed-check.js'
import type { Runs } from '../model/run-record.js'
import type { LeaderChecks } from './leader-checks.js'

/** How long an old status may remain in the catalog before the leader replaces it, in ms. */
const resultDelayMs = 30_000

/** A follower sees only the catalog. It tracks the checks anyway, since it may become the leader. */
function assumedRuns(isCritical: boolean, now: number): Runs {
  const at = now - resultDelayMs
  const passedAt = isCritical ? undefined : at
  return { latestAt: at, succeededAt: passedAt, passedAt, failingSince: isCritical ? at : undefined }
}

/**
 * Returns the checks of a declared node.
 * @param leader undefined on a follower
 * @param now in monotonic ms
 */
export function observeNode(
  { name, services, checks }: NodeDefinition,
  catalog: CatalogReads,
  leader: LeaderChecks | undefined,
  now: number,
): readonly ObservedCheck[] {
  const serviceNames = new Map(services.map(service => [service.id, service.name]))
  const hasMarker = (serviceId?: string): boolean =>
    catalog.checks.get(name, maintenanceCheckId(serviceId)) !== undefined
  return checks.map(check => {
    const identity = checkKeyOf(check)
    const isCritical = (catalog.checks.get(name, check.id)?.status ?? 'critical') === 'critical'
    return {
      ...identity,
      key: `node ${JSON.stringify(name.toLowerCase())} ${identity.key}`,
      group: externalGroup,
      id: check.id,
      service: serviceNames.get(check.serviceId) ?? '',
      node: name,
      runs: leader?.runsOf(name, check) ?? assumedRuns(isCritical, now),
      isCritical,
      isInMaintenance: hasMarker() || hasMarker(check.serviceId),
    }
  })
}
