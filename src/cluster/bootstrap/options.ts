import type { CatalogReads } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { MusterError } from '../../lib/errors.js'
import type { EtcdConnection, Snapshot, Store } from '../../store/index.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { ConfigurationStore } from './autopilot/index.js'
import type { EtcdProcess } from '../../store/etcd/supervisor/index.js'
import type { RpcClient, RpcServer } from '../rpc/index.js'
import type { CatalogSummary } from '../server-messages.js'
import type { MemberStatus, ServerInfo } from '../types.js'
import type { FormationFiles } from './files.js'
import type { RetryJoin } from '../join.js'
import type { RecordChange } from '../../model/changes.js'

/** The catalog that a server has from its time as a single server, when it ran without etcd. */
export interface SingleServerCatalog {
  readonly summary: CatalogSummary
  read(): Promise<Snapshot>
  /**
   * Called after the import so that the source can be moved aside. Called again after a crash, when the source may
   * already be gone.
   */
  onImported(): void
}

/** Options for cluster formation: how a server bootstraps, joins and leaves its datacenter's etcd cluster. */
export interface FormationOptions {
  readonly self: ServerInfo
  readonly dataDir: string
  /** Overrides file access to the data directory. */
  readonly files?: FormationFiles
  /** Number of servers that must know each other before they bootstrap a cluster. With 0, this server only joins. */
  readonly expect: number
  readonly etcdProcess: EtcdProcess
  /** Opens the store over a connection to etcd. */
  readonly openStore: (connection: EtcdConnection) => Store | Promise<Store>
  /** Addresses to join once. The start fails if none responds. */
  readonly startJoin: readonly string[]
  readonly retryJoin: RetryJoin
  /** Called when the `retryJoin` attempts are exhausted. The agent must exit with this error. */
  readonly onJoinExhausted: (error: MusterError) => void
  /** Restarts the agent in place, after its catalog may have been loaded from data that has since been moved aside. */
  readonly restart: () => void
  /** Whether a server that left contacts its previously known servers when it restarts. */
  readonly rejoinAfterLeave: boolean
  /** The ACL token for joining a cluster that does not know this server, or ''. */
  readonly aclToken?: () => string
  /** Returns the agent token, if `muster init` or `muster join` has set this machine up. */
  readonly agentToken?: () => string | undefined
  readonly server: Pick<RpcServer, 'handle'>
  readonly client: Pick<RpcClient, 'call'>
  /** An RPC client that can also reach client agents, to join through them. Defaults to `client`. */
  readonly agentRpc?: Pick<RpcClient, 'call'>
  /** Reports a known server's address that now belongs to the cluster with this ID. */
  readonly onOtherCluster?: (address: string, id: string) => void
  readonly clock: Clock
  readonly log: Logger
  readonly recordChange?: RecordChange
  /** Where the autopilot configuration is stored. */
  readonly autopilotStore: ConfigurationStore
  /** Returns a server's membership status, or undefined if it is not known yet. */
  readonly memberStatus?: (id: string) => MemberStatus | undefined
  /** Whether a server's copy of the data is known to be damaged. */
  readonly isDamaged?: (id: string) => boolean
  /** The state that decides who may be in Raft. */
  readonly catalog?: CatalogReads
  /** Resolves once `catalog` reflects all committed removals. Absent without ACLs. */
  readonly enrollmentBarrier?: () => Promise<void>
  /** Set if this server has such a catalog. It is imported only if this server bootstraps the cluster. */
  readonly singleServerCatalog?: SingleServerCatalog
  /** Called after each failed attempt to bootstrap, once its etcd has stopped and its data is gone. */
  readonly onBootstrapFailed?: (error: unknown) => void
  /** Whether the etcd at a Raft address (`ip:port`) responds. Defaults to a network probe. */
  readonly etcdResponds?: (address: string) => Promise<boolean>
  /** How long a request waits for a leader, in milliseconds. */
  readonly holdTimeout: number
  /** Returns a unique ID for a bootstrap candidacy or a join attempt. Defaults to a random UUID. */
  readonly newId?: () => string
  /** Resolves a host name to IP addresses. Defaults to the system resolver. */
  readonly resolve?: (host: string) => Promise<readonly string[]>
}
