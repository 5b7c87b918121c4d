// Autopilot, as in Consul: health checks of the Raft servers and removal of dead ones.

export { Autopilot } from './autopilot.js'
export { effectiveConfiguration } from './stored-configuration.js'
export { quorum } from './health-rules.js'
export type { ConfigurationStore, StoredConfiguration } from './types.js'
