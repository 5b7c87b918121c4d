export { Autopilot } from './autopilot.js'
export { effectiveConfiguration } from './kept-configuration.js'
export { quorum } from './judge.js'
export type { ConfigurationStore, StoredConfiguration } from './types.js'
