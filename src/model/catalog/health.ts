/** Check statuses, best first. `critical` removes a service from DNS and `?passing` results. */
export type CheckStatus = 'passing' | 'warning' | 'critical'

export const isCheckStatus = (text: string): text is CheckStatus =>
  text === 'passing' || text === 'warning' || text === 'critical'

export const worstStatus = (a: CheckStatus, b: CheckStatus): CheckStatus =>
  a === 'critical' || b === 'passing' ? a : b

/** ID of the liveness check that the cluster maintains for each member. Agents never register or remove it. */
export const serfHealthCheckId = 'serfHealth'
export const nodeMaintenanceCheckId = '_node_maintenance'
/** Check ID prefix of a service's maintenance marker, followed by the service ID. */
export const serviceMaintenancePrefix = '_service_maintenance:'
/** Check ID prefix of the marker of a service that waits for a new check, followed by the service ID. */
export const waitingMarkerPrefix = '_service_waiting:'

export const isMaintenanceCheck = (id: string): boolean =>
  id === nodeMaintenanceCheckId || id.startsWith(serviceMaintenancePrefix)

/** The output of the liveness check of a node that is alive without heartbeats. Every release's CLI compares it. */
export const silentAgentOutput = 'Agent is not in contact with a server; the results of its checks are frozen'

/** How long a node counts as alive without heartbeats, in milliseconds. */
export const maxAbsenceMs = 600_000

/** A server has this member tag while its copy of the data is damaged. */
export const damagedTag = 'damaged'
