export {
  replicationDiff,
  hasBuiltinAcls,
  listReplicated,
  decodeReplicated,
  encodeReplicated,
  type ListedObject,
} from './replicated-objects.js'
export { replicateFromPrimary, type PrimaryResponse } from './replicator.js'
export { replicateObjects } from './replicate.js'
