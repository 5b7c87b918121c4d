import type { AgentApi } from '../../agent/index.js'
import type { CatalogReads, CatalogWrites, RemoteDatacenters, UserEvent } from '../../catalog/index.js'
import type { EventFeed, Membership, ServerCoordinates, ReadinessSource, KeyringOperator } from '../../cluster/index.js'
import type { InternalResponse, ApiListener } from '../../cluster/rpc/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { Settings } from '../../config/index.js'
import type { Problem } from '../../lib/problem.js'
import type { CertificateReloader } from '../../lib/tls/index.js'
import type { LogHub, Metrics } from '../../lib/telemetry/index.js'
import type { AccessDeps } from '../access/caller.js'
import type { AclEndpointDeps, RouteDeps, DnsLookup, TemplateReports } from '../deps.js'
import type { WebUi } from '../web-ui.js'
import type { Forwarding } from '../middleware/forwarding.js'
import type { BoundAddress } from './listeners.js'
import type { UnreadLimits } from '../response/unread-responses.js'

export interface HttpServerOptions {
  readonly settings: Settings
  readonly agent: AgentApi
  readonly catalog: CatalogReads & CatalogWrites
  readonly membership: Membership
  /** Absent if ACLs are disabled. */
  readonly acl?: AclEndpointDeps | undefined
  /** ACL enforcement; absent if ACLs are disabled. */
  readonly access?: AccessDeps | undefined
  /** Absent if coordinates are not measured. */
  readonly coordinates?: ServerCoordinates | undefined
  /** Failover targets for prepared queries; absent if there is no other datacenter. */
  readonly datacenters?: RemoteDatacenters | undefined
  /** Cluster-wide keyring operations; absent if agent RPCs are plaintext or keyring requests are forwarded. */
  readonly keyrings?: KeyringOperator | undefined
  /** Source of user events. Defaults to the catalog's. */
  readonly eventFeed?: EventFeed | undefined
  /** Receives the internal events (`_name`) that this agent accepted. They are never listed. */
  readonly internalEvents?: ((event: UserEvent) => void) | undefined
  readonly logs: LogHub
  readonly metrics: Metrics
  readonly clock: Clock
  /** Returns a number in [0, 1), used to jitter blocking query timeouts. */
  readonly random: () => number
  /**
   * Whether local reads always reflect all acknowledged writes. True for an embedded store; false for etcd, where
   * `default` and `consistent` reads call `catalog.barrier()` first.
   */
  readonly alwaysCurrent: boolean
  /** Forwarding destinations; absent if there are no other agents. */
  readonly forward?: Forwarding
  /**
   * Milliseconds since the last contact with a leader. Called only while there is no known leader. Defaults to 0.
   */
  readonly lastContact?: () => number
  /** Reports whether writes would succeed and whether member statuses are current. Defaults to always true. */
  readonly readiness?: ReadinessSource
  /** HTTPS certificates, reloaded by the caller. By default they are read from the files named in `settings`. */
  readonly certificates?: CertificateReloader | undefined
  /** Queries this agent's DNS server; absent if DNS is disabled. */
  readonly lookupDns?: DnsLookup | undefined
  /** Returns the number of DNS queries so far. */
  readonly dnsQueries?: () => number
  readonly stopAgent: RouteDeps['stopAgent']
  readonly clusterPort?: RouteDeps['clusterPort']
  readonly enroll: RouteDeps['enroll']
  readonly init?: RouteDeps['init']
  readonly joinTokens?: RouteDeps['joinTokens']
  readonly changeLog?: RouteDeps['changeLog']
  readonly fleet?: RouteDeps['fleet']
  /** Looks up a name in this agent's DNS server, even if that does not listen. */
  readonly traceDns?: RouteDeps['traceDns']
  readonly destinationsOf?: RouteDeps['destinationsOf']
  readonly templates?: TemplateReports | undefined
  readonly declarations?: RouteDeps['declarations']
  readonly externalChecks?: RouteDeps['externalChecks']
  readonly problems?: RouteDeps['problems']
  /** Absent if the web UI is disabled. */
  readonly webUi?: WebUi | undefined
  /** Overrides what a request that stops the agent waits for before it responds. */
  readonly portsClosed?: RouteDeps['portsClosed']
  /** Overrides the number of files that the process may open. */
  readonly maxOpenFiles?: number | undefined
  /** Overrides the limit on forwarded blocking queries. */
  readonly maxWatches?: number | undefined
  /** Overrides the limit on the memory of responses that wait to be built. */
  readonly maxQueuedBytes?: number | undefined
  /** Overrides the default limits on large responses that clients have not read yet. */
  readonly unreadLimits?: UnreadLimits | undefined
}

export interface HttpServer {
  /**
   * Listens on all configured addresses, or on none if one fails.
   * @param skipped addresses not to bind
   * @throws MusterError HTTP_LISTEN
   */
  start(skipped?: ReadonlySet<string>): Promise<void>
  /** Listens on one more address after `start`. Rejects with HTTP_LISTEN. */
  listen(scheme: BoundAddress['scheme'], address: string): Promise<void>
  /** The bound addresses, with the actual port if port 0 was configured. */
  readonly addresses: readonly BoundAddress[]
  /** Applies the reloadable settings: `http_config`, limits and query times. Addresses and ports require a restart. */
  update(settings: Settings): void
  /** Forgets the cached responses, after a change that advances no index. */
  clearCache(): void
  /**
   * Handles a request that another agent forwarded to a cluster port. Rejects endpoints that are never forwarded with
   * 403 before reading the body. Enforces `block_endpoints`, and `allow_write_http_from` against the agent's address.
   */
  readonly serve: ApiListener
  /** The callers that flood this agent or exceed a limit. */
  problems(): readonly Problem[]
  /** Runs an in-process GET through the regular endpoints, without a socket. Rejects when `signal` is aborted. */
  get(path: string, signal: AbortSignal, callerName?: string): Promise<InternalResponse>
  /**
   * Like `get`, for a PUT. Use it only for idempotent requests: a client agent may repeat it if the first server fails.
   */
  put(path: string, body: Buffer, signal: AbortSignal): Promise<InternalResponse>
  /**
   * Stops accepting connections, ends blocking queries and resolves once all connections are closed. Destroys any that
   * remain after 5 s.
   */
  close(): Promise<void>
  /** Destroys all connections, so that the requests in flight get no response. */
  dropConnections(): void
}
