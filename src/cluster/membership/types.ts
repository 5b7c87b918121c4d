import type { Catalog } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { StallClock } from '../../lib/async/stall-clock.js'
import type { Duration } from '../../lib/time/duration.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { RpcClient, RpcServer } from '../rpc/index.js'
import type { Formation } from '../bootstrap/types.js'
import type { AgentInfo, AutopilotConfiguration, Machine, Member, MemberCounts, ServerInfo } from '../types.js'

/*
 * The options of a server's membership, and the membership RPCs that agents send to servers.
 */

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
    | ((sender: AgentInfo, heartbeat: Readonly<Record<string, unknown>>, ttl: number) => void)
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

/** The `member/heartbeat` request of a client agent. */
export interface Heartbeat {
  readonly info: AgentInfo
  readonly tags: Readonly<Record<string, string>>
  /**
   * The secret with which the agent authenticates its responses to liveness probes. A single server that joins as a
   * client agent sends none until it has restarted.
   */
  readonly probeKey?: string | undefined
  readonly bootId?: string | undefined
  /** Whether the agent's machine no longer has its address, so that the node must fail. */
  readonly isAddressLost?: boolean
  /** Whether a server has found another running agent with this node ID. */
  readonly isClone?: boolean
  /** Set only by the sender. Servers hold the report in memory, and do not store it in the member's record. */
  readonly problemReport?: object | undefined
  /** For the change log: the revisions that have started to run since the last heartbeat that a server accepted. */
  readonly newRevisions?: readonly object[]
}

/** The response to `member/heartbeat`. Times are in milliseconds. */
export interface HeartbeatResponse {
  /** How long the agent counts as alive without another heartbeat. */
  readonly ttl: number
  /** The average heartbeat interval. */
  readonly every: number
  /** Time until the next heartbeat. */
  readonly dueIn: number
  readonly servers: readonly ServerInfo[]
  /** The leader's `address:port` (server port), or '' if there is none or it is not reported. */
  readonly leader: string
  /** Server ports of all Raft peers, `address:port`. */
  readonly peers: readonly string[]
  readonly datacenters: readonly string[]
  /** The revision of the last change to any member. */
  readonly membersRevision: number
  readonly memberCounts: MemberCounts
}

/** Without any of these fields, the response is the whole list. */
export interface MemberListRequest {
  /** Requests the changes after this revision. */
  readonly since?: number | undefined
  /** Requests only the members with these IDs. */
  readonly ids?: readonly string[]
  /** With `ids`, adds the servers, and random live client agents up to this number of members. */
  readonly sample?: number
}

export interface MemberListResponse {
  readonly revision: number
  readonly members: readonly Member[]
  /** Set if `members` are changes: they replace all entries with these names, which are in lower case. */
  readonly names?: readonly string[]
  /** True if `members` are only those that `ids` and `sample` requested. */
  readonly isPartial?: boolean
}

/** Limits the IDs in a request for members, and the size of a sample. */
export const maxSelectedMembers = 128

export const memberMethods = {
  /** Registers a client agent, or renews its TTL. */
  heartbeat: 'member/heartbeat',
  /** Returns the members of the datacenter, their changes, or a part of them. */
  list: 'member/list',
  /** Marks the member with the given ID as left. An agent sends it when it leaves. */
  leave: 'member/leave',
  /** Announces an agent's restart, so that it counts as alive for a grace period without heartbeats. */
  restart: 'member/restart',
  /** Runs `muster force-leave` for the member with the given name. */
  forceLeave: 'member/force-leave',
  /** Forwards a session renewal from another server to the leader, which expires sessions. */
  renewSession: 'session/renew',
  /** Returns whether the server can serve writes and, if not, why. */
  readiness: 'member/standing',
} as const
