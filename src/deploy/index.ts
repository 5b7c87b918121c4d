export type { HostComparison } from './checkout/compare-host.js'
export { compareFleets, validateFleet } from './fleet-directory.js'
export { isAdvice } from './checkout/validate-host.js'
export type { Failure } from './copy/index.js'
export { ancestorsOf } from './git/commit.js'
export { newFleetFile } from './layout/new-fleet-file.js'
export { pendingEvidence, type Member, type Portion } from './plan/host-status.js'
export type { Loss } from './plan/losses.js'
export { hostList, type Objection } from './plan/objections.js'
export {
  idOf,
  type Host,
  type LiveInstance,
  type LiveServices,
  type NoManifest,
  type RunningService,
} from './plan/types.js'
export { runDeployment } from './run/deployment.js'
export type { Cluster, ClusterOptions, DeployDeps, DeployRequest, GateWait, Lock, Reporter } from './run/ports.js'
export { DeploymentRecord, type HostState, type Outcome } from './run/record.js'
export { planRollback, type Rollback } from './run/rollback.js'
export type { Stages } from './stages/batches.js'
export { stageConflicts } from './stages/conflicts.js'
export { hostChanges } from './stages/host-changes.js'
export { hostDifference, type HostDifference } from './stages/host-difference.js'
export { OtherFiles } from './stages/other-files.js'
export { deploymentStages } from './stages/stages.js'
