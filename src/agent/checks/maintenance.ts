import { nodeMaintenanceCheckId, serviceMaintenancePrefix } from '../../model/catalog/health.js'
import type { LocalCheck, LocalReads, LocalService } from '../api.js'
import { apiOrigin } from '../sources/api/kind.js'

/** Returns the check ID of a service's maintenance marker, or the node's if `serviceId` is undefined. */
export const maintenanceCheckId = (serviceId: string | undefined): string =>
  serviceId === undefined ? nodeMaintenanceCheckId : `${serviceMaintenancePrefix}${serviceId}`

/** Returns the reason, or Consul's default for an empty one. */
export const maintenanceReason = (serviceId: string | undefined, reason: string): string =>
  reason
  || `Maintenance mode is enabled for this ${serviceId === undefined ? 'node' : 'service'}, but no reason was provided. This is a default message.`

/**
 * Creates the critical check that removes a service or node from DNS and `?passing` results. Names and messages match
 * Consul.
 */
export function maintenanceMarker(service: LocalService | undefined, reason: string, since: number): LocalCheck {
  return {
    id: maintenanceCheckId(service?.definition.id),
    name: service === undefined ? 'Node Maintenance Mode' : 'Service Maintenance Mode',
    status: 'critical',
    notes: maintenanceReason(service?.definition.id, reason),
    output: '',
    serviceId: service?.definition.id ?? '',
    serviceName: service?.definition.name ?? '',
    serviceTags: service?.definition.tags ?? [],
    type: 'maintenance',
    definition: undefined,
    origin: apiOrigin,
    since,
  }
}

/** Whether a service or its node is in maintenance mode. */
export const isInMaintenance = (local: Pick<LocalReads, 'checks'>, serviceId: string): boolean =>
  local.checks().has(maintenanceCheckId(undefined)) || local.checks().has(maintenanceCheckId(serviceId))

/** Returns the IDs of the checks with a warning that cover a service, or any service if `serviceId` is undefined. */
export function checksWithWarning(local: LocalReads, serviceId: string | undefined): readonly string[] {
  const checks =
    serviceId === undefined
      ? [...local.checks().values()]
      : [...local.checksOfService(''), ...local.checksOfService(serviceId)]
  return checks.filter(({ status }) => status === 'warning').map(({ id }) => id)
}
