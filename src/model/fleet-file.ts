/** The file that marks the directory of a fleet, and describes that fleet to `muster deploy`. */
export const fleetFileName = 'deploy.json5'

/** The directory on the machines that holds `common` and `hosts`. */
export const defaultTarget = '/etc/muster-deploy'
