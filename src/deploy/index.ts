export { writeFiles } from './checkout/write-files.js'
export { readBases, type Repository } from './git/bases.js'
export { Git } from './git/git.js'
export { Trees, unusable, type TreeFile } from './git/trees.js'
export { decideDeployment, type DeploymentFacts, type Loss } from './plan/decide.js'
export { declaredNames } from './plan/declared-names.js'
export { basesOf, type Commit } from './plan/history.js'
export {
  hostStatus,
  isAlive,
  isEmptyRevision,
  pendingEvidence,
  unknownStatus,
  type Member,
  type Portion,
} from './plan/host-status.js'
export { servicesAtRisk } from './plan/lost-names.js'
export { hostList, type Objection } from './plan/objections.js'
export { hostsMatching, selectHosts } from './plan/selection.js'
export type { Host, HostSelection, HostStatus, LiveInstance, LiveServices } from './plan/types.js'
export { stageConflicts } from './stages/conflicts.js'
export { hostChanges } from './stages/host-changes.js'
export { hostDifference } from './stages/host-difference.js'
export { OtherFiles } from './stages/other-files.js'
export { deploymentStages } from './stages/stages.js'
