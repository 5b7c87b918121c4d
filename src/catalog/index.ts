export * from './types.js'
export { everyInstance, exactKinds, viewKinds, type ExactKind, type ViewKind } from './view-kinds.js'
export { ViewedCatalog, type ExactRow, type RegistrationReads } from './viewed-catalog.js'
export * from './api.js'
export { Catalog } from './catalog.js'
export * from './health.js'
export { wanTranslation, noTranslation, type AddressTranslation } from './address-translation.js'
export { canonicalAddress } from './address.js'
export { checkKey, kvKey, nodeKey, serviceKey, tableOf } from './keys.js'
export { completeCheck, completeService, register } from './commands/register.js'
export type { RegisterCheck, RegisterRequest, RegisterService } from './commands/register.js'
export { deregister, type DeregisterRequest } from './commands/deregister.js'
export { removeNode } from './commands/remove-node.js'
export { pushNode, syncNode, type SyncRequest, type SyncTarget } from './commands/sync-node.js'
export type { DeniedSyncEntry } from './commands/sync-authorizer.js'
export { nodeContents } from './node-contents.js'
export { drafted } from './commands/draft.js'
export { fireEvent } from './commands/cluster/event.js'
export { readEvents } from './events/event-codec.js'
export type { EventData, UserEvent } from './events/types.js'
export { updateCoordinates, type CoordinateUpdate } from './commands/cluster/coordinate.js'
export type { NodeCoordinate } from './tables/coordinates.js'
export { nearestFirst } from './queries/near.js'
export { upsertNode } from './commands/upsert-node.js'
export type { KvData, KvEntry } from './kv/types.js'
export { kvAcquire, kvCas, kvCopy, kvDelete, kvDeleteCas, kvDeleteTree, kvPut, kvRelease } from './commands/kv/kv.js'
export {
  setMirrorExclusions,
  startMirror,
  stopMirror,
  isLocalNode,
  mirrorKeys,
  mirrorNode,
  adoptKeys,
  releaseNode,
} from './commands/mirror.js'
export type { Session } from './sessions/types.js'
export { assertSessionId, createSession, destroySession, type SessionRequest } from './commands/session.js'
export { startSessionReaper } from './sessions/reaper.js'
export { entryId } from './entry-id.js'
export { changedEntries, type ChangedEntry } from './changed-entries.js'
export { denialOf, isResultVisible } from './txn/authorize.js'
export { isWriteOp, nodesOf, plannedWrites, readsTree, readTransaction, runTransaction } from './txn/transaction.js'
export type { TxnOp, TxnOutcome, TxnResult } from './txn/types.js'
export { isTemplate, type PreparedQuery, type QueryData, type ServiceQuery } from './queries/types.js'
export { createQuery, deleteQuery, updateQuery } from './commands/queries/query.js'
export { deleteDeclaredQuery, putDeclaredQuery, sameQuery } from './commands/queries/query.js'
export { putCheckResults, reapCriticalService } from './commands/check-results.js'
export type { ExternalCheck, ExternalResult } from './commands/check-results.js'
export { publishDigest, unlessDigestsChange, withdrawDigest } from './commands/declared/digest.js'
export { orphanObject } from './commands/declared/orphan.js'
export { extendHistory } from './commands/declared/history.js'
export { deleteDeclaredKey, putDeclaredKey, putInitialKey, releaseDeclaredKey } from './commands/declared/key.js'
export { deleteDeclaredNode, putDeclaredNode } from './commands/declared/node.js'
export { hasOrigin, isDeclaredNode, setOrigin } from './commands/declared/origin.js'
export { sameContent } from './commands/kv/kv-write.js'
export type { OwnHealth } from './own-health.js'
export type { OriginData } from './tables/origins.js'
export { assertQueryId, resolveQuery } from './queries/lookup.js'
export { limited, runQuery, selectForQuery, type QueryRun, type RemoteDatacenters } from './queries/execute.js'
export { incompleteRestoreKey } from './keys.js'
export { remedyOfIncomplete, type Undo } from './restore/incomplete-restore.js'
export type { PendingRestore, RestoreOptions } from './restore/options.js'
export { interruptedRestore, restoreBusyError } from './restore/restore-lock.js'
export { clusterIdOf, isSaved, withAclEntries, type SavedEntry } from './saved-state.js'
export { queryFields, queryFromApi, readServiceQuery, serviceQueryFields } from './queries/query-codec.js'
export { readInstances, encodeCheck, encodeNode, encodeService } from './entry-codec.js'
export { preparedQueries, type QueryClient, type ResolvedQuery } from './queries/prepared-queries.js'
export { isMemberStatus } from './members/types.js'
export type { AutopilotConfiguration } from '../model/catalog/autopilot.js'
export type { Absence, AgentInfo, LeaseMarker, MemberRecord, MemberStatus } from './members/types.js'
export { initializeClusterId, initializeClusterKey } from './commands/cluster/cluster-id.js'
export { setImportRecord } from './commands/imports.js'
export { initializeAutopilot, setAutopilot } from './commands/cluster/autopilot.js'
export { putWanServer, removeWanServer } from './commands/cluster/wan-server.js'
export {
  becomeLeader,
  expireLivenessMarkers,
  memberAlive,
  memberLeft,
  memberRestarting,
  membersFailed,
  membersSilent,
  memberWithoutAddress,
  restoreLivenessMarkers,
  reapMember,
} from './commands/cluster/member.js'
export { discardResultsAfterReboot, rebootedOutput } from './commands/cluster/reboot.js'
export { applyStatusReport } from './commands/cluster/status-report.js'
export { decodeAbsence } from './members/member-codec.js'
export type { MemberArrival } from './commands/cluster/member.js'
export * from './acl/types.js'
export type { Enrollment, JoinToken } from './acl/enrollment-codec.js'
export { contentHash } from './acl/content-hash.js'
export { linksOf } from './acl/links.js'
export { declaredLocation } from './acl/origins.js'
export {
  replicatedKinds,
  initialReplicationState,
  type ReplicatedKind,
  type ReplicationStateData,
} from './acl/replication-state.js'
export { isLive } from './acl/token-validity.js'
export { aclNotFound, invalidAcl, permissionDenied } from './acl/names.js'
export {
  authorizeDeregister,
  authorizeNodeWrite,
  authorizeRegister,
  nodesWritten,
} from './acl/authorize-registration.js'
export { checkBoundIdentity, checkBoundNode } from './acl/bound-tokens.js'
export { guarded } from './acl/guarded.js'
export { exactNode } from './named-node.js'
export { decodeKv } from './kv/kv-codec.js'
export { countWrittenData } from './written-data.js'
export { plannedChanges } from './changes/planned-changes.js'
export { syncCause, type EntryCauses } from './changes/sync-cause.js'
export { awaitedNodesOf, removeAwaitedNode } from './commands/cluster/awaited-nodes.js'
export type { AwaitedNode } from './members/awaited-node.js'
export { isServerService } from './server-service.js'
