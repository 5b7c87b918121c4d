export * from './api.js'
export { Agent } from './agent.js'
export {
  isAheadOfCatalog,
  localInstances,
  localNode,
  ownHealth,
  statusReport,
  withLocalChecks,
} from './local-instances.js'
export * from './entry-permissions.js'
export { exportServices } from './export-services.js'
export { maintenanceCheckId } from './checks/maintenance.js'
export { checkKeyOf } from './checks/observed-checks.js'
export { summarizeOutput } from './checks/status-log.js'
export { checkTimes } from './sync/catalog-data.js'
export { isReadinessLevel, readinessLevels, readyAt } from './readiness-level.js'
export { replaceNodeId, resolveNodeId } from './persistence/node-id.js'
export { noPersistence, openPersistence, type Persistence } from './persistence/persistence.js'
export { findProtected, overrideError } from './sources/files/protected-entries.js'
export type { InitialLoad } from './sources/files/reload.js'
export { originText, type EntryOrigin } from './sources/source.js'
export { catalogTarget } from './sync/target.js'
export type { SyncDenial } from './api.js'
export { reportAndWait, watchCatalogNode, type WatchNode } from './checks/watch-node.js'
export { checkDigest, observeInstances } from './checks/standby-facts.js'
