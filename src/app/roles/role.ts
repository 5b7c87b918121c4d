import type { DenialTracker } from '../../policy/index.js'
import type { AgentApi, WatchNode } from '../../agent/index.js'
import type { Catalog, RemoteDatacenters, SyncTarget } from '../../catalog/index.js'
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
import type { Metrics, LogHub } from '../../lib/telemetry/index.js'
import type { JoinTokenIssuer } from '../../model/acl/enrollment.js'
import type { TokenLookup } from '../acl/token-audit.js'
import type { ClusterDeps } from '../cluster/deps.js'
import type { Identities } from '../cluster/identity.js'
import type { Declarations } from '../../declared/index.js'
import type { DirectoryRevision } from '../../fleet/index.js'
import type { ExternalChecks } from '../../external-nodes/index.js'
import type { PreviousStore } from './previous-store.js'
import type { SnapshotSchedule } from '../../backup/index.js'
import type { AgentCertificates } from '../cluster/certificates.js'
import type { Clock } from '../../lib/async/clock.js'
import type { MoveFailures } from './move-failures.js'
import type { StartConfig } from '../startup/read-config.js'

/** What the process gives each run of its agent. */
export interface ProcessDeps {
  readonly config: StartConfig
  readonly logs: LogHub
  readonly moveFailures: MoveFailures
  /**
   * What earlier runs in this process have done. `isDamaged` is not only on disk, because a disk that damages data may
   * also reject writes.
   */
  readonly history: { hasChangedAddress: boolean; isDamaged?: boolean }
  /** Whether a service manager runs the agent, so that the machine may still be booting. */
  readonly isService: boolean
  /** Whether other agents run in this process, as in a simulation. The agent then has no metrics of the process. */
  readonly sharesProcess?: boolean
  readonly clock: Clock
  /** In [0, 1). */
  readonly random: () => number
  /** Requests that the process stop, after a leave request. */
  readonly stop: () => void
  /** Does what a stop signal does, or the restart signal. */
  readonly stopOnCommand: (isRestart: boolean) => Promise<string | undefined>
  /** Restarts the agent within the process, in another role or with another node ID. */
  readonly restart: () => void
  readonly restartAtNewAddress: () => void
  /** Exits the process with a fatal error. */
  readonly onFatal: (error: MusterError) => void
}

export interface RoleDeps extends ProcessDeps, ClusterDeps {
  /** Undefined on a single server, and on an agent that never was one. */
  readonly previousStore: PreviousStore | undefined
  readonly identities: Identities
  readonly certificates: AgentCertificates
  /** For HTTP checks. */
  readonly proxies: WebProxies | undefined
  /** Called before a check records that it has begun to fail or warn. */
  readonly beforeFailure: () => void
  /** The config files at the start. */
  readonly load: Pick<ConfigLoad, 'declared' | 'files' | 'diagnostics' | 'settingOrigin'>
  /** ACL denials from all interfaces. */
  readonly denials: DenialTracker
  readonly metrics: Metrics
  /** Called when servers appear or recover, so that this node's entries are synced again. */
  readonly serversChanged: () => void
}

export interface ServerChangeLog extends ChangeLogs {
  /** Starts writing. Call it once the data directory is locked. */
  start(): void
  update(settings: Settings): void
}

/** What every role has. */
interface CommonParts {
  /** With {@link RemoteCatalogParts}, it has only the entries of the names that DNS clients have recently queried. */
  readonly catalog: Catalog
  readonly membership: Membership
  readonly syncTarget: SyncTarget
  readonly forward: Forwarding
  readonly coordinates: ServerCoordinates
  /** Tells the servers that the agent's report has changed, and which revisions have started to run. */
  readonly reportDeployment: (started: readonly DirectoryRevision[]) => void
  /** DNS dependencies other than the catalog. */
  readonly dns: Pick<DnsServerDeps, 'queries' | 'remote' | 'views' | 'freshness' | 'access'>
  /** Resolves the caller of a request. Undefined if ACLs are disabled, as is `tokenLookup`. */
  readonly callers: RpcTokenResolver | undefined
  readonly tokenLookup: TokenLookup | undefined
  /** Reports whether writes would succeed and whether member statuses are reliable. */
  readonly readiness: ReadinessSource
  /**
   * Joins the cluster.
   * @throws MusterError if that fails and the agent must exit
   */
  start(): Promise<void>
}

/** What a server does for its datacenter. */
interface ServerParts {
  readonly datacenters: RemoteDatacenters
  /** Operates on the keyrings of all agents. Undefined if traffic is plaintext. */
  readonly keyrings: KeyringOperator | undefined
  readonly declarations: Declarations
  readonly externalChecks: ExternalChecks
  readonly mirror: { update(settings: Settings): void }
  readonly snapshots: Pick<SnapshotSchedule, 'update'>
  readonly joinTokens: JoinTokenIssuer
  readonly changeLog: ServerChangeLog
  readonly fleet: FleetSource
}

/** How an agent reads and writes the catalog through the servers. */
export interface RemoteCatalogParts extends Pick<
  CommonParts,
  'catalog' | 'syncTarget' | 'forward' | 'dns' | 'callers' | 'tokenLookup'
> {
  /** The parts of the catalog from which it serves HTTP reads. */
  readonly viewedCatalogs: () => readonly Pick<Catalog, 'health'>[]
  /** How alias checks follow other nodes. */
  readonly watchNode: WatchNode
  /** The source of user events. */
  readonly eventFeed: EventFeed
  /** Its own node and services, which DNS falls back to when it has no view of a name. */
  readonly localEntries: (agent: AgentApi) => NonNullable<DnsServerDeps['fallback']>
  /** Such an agent can move to another cluster while it runs. */
  readonly clusterChange: ClusterChange
}

/** A server that serves its own copy of the catalog. */
export interface ServerRole extends CommonParts, ServerParts {
  /** A single server's catalog is available immediately, so startup waits until the agent is ready. */
  readonly kind: 'single-server' | 'cluster-server'
  /** Token permissions. Undefined if ACLs are disabled. */
  readonly permissions: TokenPermissions | undefined
  readonly lastContact: () => number
  /** Set on a single server. Resolves with whether its store cannot commit. */
  readonly isStoreFailing: (() => Promise<boolean>) | undefined
}

export interface DamagedServerRole extends CommonParts, ServerParts, RemoteCatalogParts {
  readonly kind: 'damaged-server'
}

export interface ClientRole extends CommonParts, RemoteCatalogParts {
  readonly kind: 'client'
}

/** The agent's role in the cluster, as the rest of the daemon sees it. */
export type AgentRole = ServerRole | DamagedServerRole | ClientRole

export const hasOwnCatalog = (role: AgentRole): role is ServerRole =>
  role.kind === 'single-server' || role.kind === 'cluster-server'
