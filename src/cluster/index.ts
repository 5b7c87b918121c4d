export * from './types.js'
export { requiresNodeWrite, openToAgents, serversOnly } from './rpc-requirements.js'
export { RpcAccess, type RpcTokenResolver } from './rpc-access.js'
export { ClusterKey } from './cluster-key.js'
export { decorateMembership } from './decorate-membership.js'
export { consulService } from './membership/consul-service.js'
export type { ServerCoordinates } from './coordinates/types.js'
export { createCoordinates, type Coordinates } from './coordinates/coordinates.js'
export { createCoordinateBatch, updateMethod as coordinateUpdateMethod } from './coordinates/batch.js'
export { EventLog, type EventFeed } from './events/event-log.js'
export { newEvent } from './events/filters.js'
export { catalogFeed, serveEvents, serverFeed } from './events/feeds.js'
export { createWan } from './wan/wan.js'
export { asServer, datacenterSize, memberCounts } from './member-entries.js'
export { catalogServerStore } from './wan/catalog-server-store.js'
export type { Wan, WanServerStore, WanOptions } from './wan/types.js'
export { ClientMembership, type ClientMembershipOptions } from './client/client-membership.js'
export { heartbeat, isPermanentRejection } from './client/heartbeats.js'
export type { ClusterChange } from './client/cluster-change.js'
export { KnownAddresses } from './client/known-addresses.js'
export { ServerPool } from './client/server-pool.js'
export { serversFile } from './client/servers-file.js'
export { registerSyncHandlers, remoteSyncTarget } from './client/sync.js'
export {
  lookUpAtServer,
  lookUpLocally,
  maxTokensPerLookup,
  registerUnknownTokensHandler,
  type AreTokensUnknown,
} from './client/unknown-tokens.js'
export { registerTokenHandler, RemoteTokenResolver } from './client/token-resolver.js'
export { upstreamRoute } from './client/upstreams.js'
export { openFormation } from './bootstrap/open-formation.js'
export {
  abandonBootstrap,
  decideToBootstrap,
  isBootstrapping,
  registerSecondServerHandler,
} from './bootstrap/discovery/second-server.js'
export type { OpenedFormation } from './bootstrap/etcd-formation.js'
export type { CatalogSummary } from './server-messages.js'
export type { FormationOptions } from './bootstrap/options.js'
export { lanAddress } from './addresses.js'
export { readLeaseTransport } from './read-peers.js'
export { enrollmentHandler } from './enrollment/handler.js'
export { readAgentSecrets, readEnrollmentGrant } from './enrollment/messages.js'
export { requestEnrollment, type EnrollmentTargets } from './enrollment/request.js'
export { joinAddresses } from './join.js'
export { joinFailureOf, summarizeFailures, type JoinFailure } from './join-failure.js'
export { RecentFailures } from './recent-failures.js'
export { methods as serverMethods, readHelloResponse } from './server-messages.js'
export type { Formation } from './bootstrap/types.js'
export type { ConfigurationStore } from './bootstrap/autopilot/index.js'
export { ClusterMembership } from './membership/cluster-membership.js'
export { catalogAutopilotStore } from './membership/autopilot-configuration.js'
export { clientTags } from './member-tags.js'
export { QuorumMonitor } from './membership/quorum-monitor.js'
export {
  encodeServerReadiness,
  readServerReadiness,
  serverReadiness,
  serverLostContact,
  type ServerReadinessInput,
} from './membership/server-readiness.js'
export { logMembers } from './membership/member-log.js'
export { memberMethods, type LeaderTask, type MembershipOptions } from './membership/types.js'
export { ViewHub, type ViewHubOptions } from './client/views/view-hub.js'
export { KnownDatacenters, registerDatacenters } from './client/datacenters.js'
export { noFingerprint } from './client/views/view-messages.js'
export { PersistedViews } from './client/views/persisted-views.js'
export { isNeverCurrent, registerAgeHandler } from './server-age.js'
export { openViews } from './client/views/views.js'
export type { Views, ViewsOptions } from './client/views/views-types.js'
export { registerQueryHandler, remoteQueries } from './client/remote-queries.js'
export { registerKeyringHandlers, registerKeylessHandlers } from './keyring/keyring-handlers.js'
export { Keyrings, type KeyringOperator } from './keyring/keyrings.js'
export { registerDenialHandlers } from './denials/denial-handlers.js'
export { collectDenials, type CollectedDenials } from './denials/collect-denials.js'
export { DenialReporter } from './denials/denial-reporter.js'
export { EtcdFailover } from './bootstrap/raft/etcd-failover.js'
export { rejectingOverLimit, rpcLimitOf, waitingOverLimit } from './client/limited-calls.js'
export { decide, registerDecisionHandler } from './decisions/decide.js'
export { decisionHeader } from './decisions/messages.js'
export { decideRemotely, nodeAgent, type NodeAgent, type NodeAgentDeps } from './decisions/node-agent.js'
export { DecisionVerifier } from './decisions/verifier.js'
export { awaitedTask } from './membership/awaited-task.js'
export { HashMonitor } from './hashes/hash-monitor.js'
export type { HashDifference } from './hashes/compare-hashes.js'
export { shortestTimings } from './timings.js'
