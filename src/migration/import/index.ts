export { accessKinds } from './acl.js'
export { importAll, type ImportOutcome, type ImportReport } from './import.js'
export { assertCanPrune, recordAndPrune, type PruneReport } from './prune/prune.js'
export type { AbsentObject } from './prune/types.js'
