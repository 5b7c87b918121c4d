import type { DenialTracker } from '../../policy/index.js'
import type { AgentApi, Persistence, WatchNode } from '../../agent/index.js'
import type { Catalog, RemoteDatacenters, SyncTarget } from '../../catalog/index.js'
import type { CheckTls } from '../../checks/index.js'
import type { WebProxies } from '../../lib/http/proxy-variables.js'
import type { TokenPermissions } from '../../acl/store/index.js'
import type {
  ClusterChange,
  EventFeed,
  KeyringOperator,
  Membership,
  RpcTokenResolver,
  ServerCoordinates,
  ReadinessSource,
} from '../../cluster/index.js'
import type { MusterError } from '../../lib/errors.js'
import type { ConfigLoad, Settings } from '../../config/index.js'
import type { DnsServerDeps } from '../../dns/index.js'
import type { ChangeLogs, FleetSource, Forwarding } from '../../http/index.js'
import type { Metrics } from '../../lib/telemetry/index.js'
import type { JoinTokenIssuer } from '../../model/acl/enrollment.js'
import type { TokenLookup } from '../acl/token-audit.js'
import type { ClusterDeps } from '../cluster/deps.js'
import type { Identities } from '../cluster/identity.js'
import type { Declarations } from '../../declared/index.js'
import type { DirectoryRevision } from '../../fleet/index.js'
import type { ExternalChecks } from '../../external-nodes/index.js'
import type { PreviousStore } from './previous-store.js'
import type { SnapshotSchedule } from '../../backup/index.js'

export interface RoleDeps extends ClusterDeps {
  /** Undefined on a single server, and on an agent that never was one. */
  readonly previousStore: PreviousStore | undefined
  readonly identities: Identities
  readonly checkTls: CheckTls
  /** For HTTP checks. */
  readonly proxies: WebProxies | undefined
  /** Called before a check records that it has begun to fail or warn. */
  readonly beforeFailure: () => void
  /** The config files at the start. */
  readonly load: Pick<ConfigLoad, 'declared' | 'files' | 'diagnostics' | 'settingOrigin'>
  /** While the role opens, `lastGood` still has the files of the previous run. */
  readonly persistence: Pick<Persistence, 'lastGood' | 'declaringFiles'>
  /** ACL denials from all interfaces. */
  readonly denials: DenialTracker
  readonly metrics: Metrics
  /** Called when servers appear or recover, so that this node's entries are synced again. */
  readonly serversChanged: () => void
  /** Exits the agent with a fatal error. */
  readonly onFatal: (error: MusterError) => void
}

export interface ServerChangeLog extends ChangeLogs {
  /** Starts writing. Call it once the data directory is locked. */
  start(): void
  update(settings: Settings): void
}

/** The agent's role in the cluster, as the rest of the daemon sees it: some kind of server, or a client agent. */
export interface AgentRole {
  /** On a client agent, it has only the entries of the names that DNS clients have recently queried. */
  readonly catalog: Catalog
  /** On a client agent, the parts of the catalog from which it serves HTTP reads. */
  readonly viewedCatalogs?: () => readonly Pick<Catalog, 'health'>[]
  readonly membership: Membership
  readonly syncTarget: SyncTarget
  /** How alias checks follow other nodes. Absent on a server, whose catalog is complete. */
  readonly watchNode?: WatchNode
  /** Whether every catalog read reflects all acknowledged writes without contacting another agent. */
  readonly alwaysCurrent: boolean
  readonly forward: Forwarding
  readonly coordinates?: ServerCoordinates
  readonly datacenters?: RemoteDatacenters
  /** Operates on the keyrings of all agents. Absent if traffic is plaintext or the request is forwarded. */
  readonly keyrings?: KeyringOperator | undefined
  /** Absent on a client agent. */
  readonly declarations?: Declarations
  /** Absent on a client agent. */
  readonly externalChecks?: ExternalChecks
  /** Absent on a client agent. */
  readonly mirror?: { update(settings: Settings): void }
  /** Absent on a client agent. */
  readonly snapshots?: Pick<SnapshotSchedule, 'update'>
  /** Absent on a client agent. */
  readonly joinTokens?: JoinTokenIssuer
  /** Absent on a client agent. */
  readonly changeLog?: ServerChangeLog
  /** Absent on a client agent. */
  readonly fleet?: FleetSource
  /** Tells the servers that the agent's report has changed, and which revisions have started to run. */
  readonly reportDeployment: (started: readonly DirectoryRevision[]) => void
  /** Source of user events; defaults to the catalog. */
  readonly eventFeed?: EventFeed
  /** DNS dependencies other than the catalog. */
  readonly dns: Pick<DnsServerDeps, 'queries' | 'remote' | 'views' | 'freshness' | 'access'>
  /** On a client agent, its own node and services, which DNS falls back to when it has no view of a name. */
  readonly localEntries?: (agent: AgentApi) => NonNullable<DnsServerDeps['fallback']>
  /** Token permissions. Absent if ACLs are disabled or other agents resolve them. */
  readonly permissions?: TokenPermissions
  /** Resolves the caller of a request. Absent if ACLs are disabled. */
  readonly callers?: RpcTokenResolver
  /** Absent if ACLs are disabled. */
  readonly tokenLookup?: TokenLookup
  readonly lastContact?: () => number
  /** Only a client agent can move to another cluster while it runs. */
  readonly clusterChange?: ClusterChange
  /** Reports whether writes would succeed and whether member statuses are reliable. */
  readonly readiness: ReadinessSource
  /** A single server's catalog is available immediately, so startup waits until the agent is ready. */
  readonly isSingleServer: boolean
  /** Set on a single server. Resolves with whether its store cannot commit. */
  readonly isStoreFailing?: (() => Promise<boolean>) | undefined
  /**
   * Joins the cluster.
   * @throws MusterError if that fails and the agent must exit
   */
  start(): Promise<void>
}
