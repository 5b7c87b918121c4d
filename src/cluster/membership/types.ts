import type { Catalog } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { StallClock } from '../../lib/async/stall-clock.js'
import type { Duration } from '../../lib/time/duration.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { RpcClient, RpcServer } from '../rpc/index.js'
import type { Formation } from '../bootstrap/etcd-formation.js'
import type { AgentInfo, AutopilotConfiguration, Machine, Member, ServerInfo } from '../types.js'

/** The part of the WAN that membership exposes. */
export interface WanMembership {
  /** Returns the servers of all datacenters, named `node.datacenter`. */
  members(): readonly Member[]
  /** Returns the datacenters, this one first. */
  datacenters(): readonly string[]
  join(addresses: readonly string[]): Promise<number>
}

/** Work that only the leader does. Started when this server becomes the leader, and closed when it loses leadership. */
export type LeaderTask = () => { close(): void }

export interface MembershipOptions {
  /** Returns this server's addresses. A function because the ports are known only once they are bound. */
  readonly self: () => ServerInfo
  /** Number of servers needed to bootstrap the cluster: 1 for a single server, 0 if unset. */
  readonly expect: number
  /** Set on a single server. Resolves with whether its store cannot commit. */
  readonly isStoreFailing?: (() => Promise<boolean>) | undefined
  /**
   * `single-server`: an in-process store, and this server is alive as long as it runs. `raft`: each server runs an etcd
   * member; see `formation`. `external-etcd`: the servers share an etcd, in which they also elect the leader.
   */
  readonly store: 'single-server' | 'raft' | 'external-etcd'
  readonly catalog: Catalog
  /** Bootstraps or joins the Raft cluster and manages this server's etcd member. Required with `raft`. */
  readonly formation?: Formation
  readonly wan?: WanMembership
  /** The RPC server, and a client that reaches servers. Without them there are no client agents. */
  readonly calls?: {
    readonly server: RpcServer
    readonly client: RpcClient
    /** An RPC client that can also reach client agents. Defaults to `client`. */
    readonly agentRpc?: RpcClient
  }
  /** The secret with which this server authenticates its responses to liveness probes. */
  readonly probeKey: string
  readonly machine: Machine
  /** Called when a reboot has made this server's checks critical in the catalog. It may have newer results. */
  readonly onOwnReboot?: (() => void) | undefined
  /** Receives each accepted heartbeat with its unvalidated reports, and for how many ms they are valid. */
  readonly onReport?:
    | ((sender: AgentInfo, reports: Readonly<Record<'problemReport' | 'newRevisions', unknown>>, ttl: number) => void)
    | undefined
  /** Whether a host is up: true if a TCP connection succeeds or gets ECONNREFUSED. Never rejects. */
  readonly hostResponds: (host: string, port: number) => Promise<boolean>
  /** How long a failed member stays listed. */
  readonly reconnectTimeout: Duration
  /** How long a session renewal waits for a leader. */
  readonly holdTimeout: Duration
  /** The autopilot configuration to use until an operator sets one. */
  readonly autopilot: AutopilotConfiguration
  /** Whether traffic between agents is encrypted, for `info`. */
  readonly encrypted: boolean
  readonly leaderTasks?: readonly LeaderTask[]
  readonly stalls: StallClock
  readonly clock: Clock
  /** Returns a value in [0, 1). */
  readonly random: () => number
  readonly log: Logger
}
