import type { NodeEntry, ProtectedEntry } from '../model/catalog/node-entry.js'
import type { Manifest } from '../model/manifest.js'
import type { StatusReport } from '../model/catalog/status-report.js'
import type { Absence, AgentInfo, AutopilotConfiguration, MemberStatus } from '../catalog/index.js'
import type { Revision } from '../store/index.js'
import type { Cause } from '../model/changes.js'
import type { ServerInfo } from './agent-info.js'
import type { AutopilotHealth, ServerHealth } from './server-messages.js'

/*
 * The interfaces through which the rest of an agent uses the cluster: members, readiness and operator actions.
 */

export type { AgentInfo, AutopilotConfiguration, MemberStatus, ServerHealth, ServerInfo }

/** An agent as `/v1/agent/members` lists it. */
export interface Member {
  readonly name: string
  readonly id: string
  readonly address: string
  /** The cluster port (LAN, or WAN for members of the WAN list). */
  readonly port: number
  readonly status: MemberStatus
  readonly tags: Readonly<Record<string, string>>
  /**
   * Set while the member counts as alive although it sends no heartbeats: it is restarting, it only responds to probes,
   * or no client agent is reachable at all, which may mean that the servers themselves are cut off.
   */
  readonly absence?: Absence | undefined
}

/** What an agent tells the servers about its machine, besides its name and addresses. */
export interface Machine {
  /** Changes when the machine reboots. */
  readonly bootId: string | undefined
  /** The names of the local services that a request about a service or check ID concerns; '' is for a list. */
  readonly servicesOf: (id: string) => readonly string[]
  /** The first of these entries that the agent's files protect from catalog writes. */
  readonly findProtected: (entries: readonly NodeEntry[]) => ProtectedEntry | undefined
  /** Lists the deployed files as they are now. */
  readonly readManifest: () => Promise<Manifest>
  /** Whether the machine had the advertised address and has lost it. */
  isAddressLost(): boolean
  /** Whether the agent is about to restart at another address. */
  hasMoved?(): boolean
  /** Returns undefined until the agent has loaded its services and checks. */
  statusReport(): StatusReport | undefined
}

/** What an agent announces to the servers before it restarts, so that its node does not fail in the meantime. */
export interface RestartPlan {
  /** How long the member counts as alive without heartbeats, in milliseconds. */
  readonly grace: number
  /** If the member is not back within `grace`: true marks it as left, false as failed. */
  readonly leaves: boolean
}

/**
 * Whether writes through an agent would succeed. If not, `serving` is whether it still serves stale reads, `reachable`
 * lists the IDs of the agents it is still in contact with, and `since` (wall-clock ms) is when it lost contact with the
 * others.
 */
export type ClusterReadiness =
  | { readonly writable: true }
  | {
      readonly writable: false
      readonly serving: boolean
      readonly reason: string
      readonly hint: string
      readonly reachable: readonly string[]
      readonly since?: number | undefined
    }

/**
 * Describes an agent that is cut off from the servers, or from their majority. It does not know the status of any
 * member except those whose ID is in `reachable`. `since` is in wall-clock ms; undefined means since this agent
 * started.
 */
export interface LostContact {
  readonly since?: number
  readonly reachable: readonly string[]
}

/** Reports whether an agent is in contact with its cluster and can serve writes. */
export interface ReadinessSource {
  /** Never rejects. Takes up to about two seconds if it has to query another agent. */
  readiness(): Promise<ClusterReadiness>
  /** Uses local state only. Returns undefined while the member statuses are reliable. */
  lostContact(): LostContact | undefined
}

export interface MemberCounts {
  readonly members: number
  readonly failed: number
  readonly left: number
}

/** A client agent's copy of the member list. In a large datacenter it is only a sample until someone needs all. */
export interface CachedMembers {
  readonly isSample: boolean
  /** Of the whole datacenter. */
  readonly counts: MemberCounts
  /** Fetches all members, and follows their changes for a while. Never rejects: without a server, the sample stays. */
  follow(): Promise<void>
}

/** The members of the cluster and its leader. Servers and client agents each have an implementation. */
export interface Membership {
  /** On a client agent, see `cache`. */
  members(): readonly Member[]
  /** Absent on a server, which knows all members. */
  readonly cache?: CachedMembers
  /** Names are `node.datacenter`, and ports are WAN ports. */
  wanMembers(): readonly Member[]
  /** `address:port` of the leader's server port, '' when there is none. */
  leader(): string
  /** Server ports of all Raft peers, `address:port`. */
  peers(): readonly string[]
  datacenters(): readonly string[]
  /**
   * Joins through `host[:port]` addresses and resolves to the number that responded. Rejects with CLUSTER_JOIN_FAILED,
   * listing each failure.
   */
  join(addresses: readonly string[], wan: boolean): Promise<number>
  /** Raft and autopilot operations. Undefined on a client agent, which forwards these requests. */
  readonly operator: ClusterOperator | undefined
  /** The known servers of this datacenter, including this agent if it is one. */
  servers(): readonly ServerInfo[]
  /** The `raft`, `serf_lan` and `serf_wan` sections of `muster info`, plus more keys for its `consul` section. */
  stats(): Promise<Readonly<Record<string, Readonly<Record<string, string>>>>>
  /**
   * Rejects with CLUSTER_UNKNOWN_MEMBER if no member has this name.
   * @param token the requester's token, used if the request is forwarded; '' for none
   */
  forceLeave(name: string, prune: boolean, token: string, cause?: Cause): Promise<void>
  /**
   * Registers and maintains this node in the catalog: its node entry, serfHealth, and the `consul` service of a server.
   */
  start(): Promise<void>
  /** Removes this node from the catalog and the member list. */
  leave(): Promise<void>
  /** Stops the heartbeats, and requests that the servers count this node as alive while its agent restarts. */
  announceRestart(plan: RestartPlan): Promise<void>
  close(): Promise<void>
}

/** A Raft voter or learner. `id` is the node ID, `address` its Raft `ip:port`. */
export interface RaftServer {
  readonly id: string
  readonly node: string
  readonly address: string
  readonly leader: boolean
  readonly voter: boolean
}

export type RaftConfiguration = { readonly index: number; readonly servers: readonly RaftServer[] }

export interface OperatorReadOptions {
  /** Use what this server knows, even without a leader. */
  readonly stale?: boolean
}

/**
 * Operator queries and actions on the servers. Those that need a leader reject with STORE_NO_LEADER if there is none.
 */
export interface ClusterOperator {
  raft(options?: OperatorReadOptions): Promise<RaftConfiguration>
  /** Rejects with CLUSTER_UNKNOWN_PEER: `id "x" was not found in the Raft configuration`. */
  removePeer(by: { readonly id: string } | { readonly address: string }, cause?: Cause): Promise<void>
  /** Transfers leadership to the given server, or to the best candidate. */
  transferLeader(id: string | undefined): Promise<void>
  autopilot(options?: OperatorReadOptions): Promise<{
    readonly configuration: AutopilotConfiguration
    readonly created: Revision
    readonly modified: Revision
  }>
  /**
   * With `cas`, writes only if the configuration was last modified at that revision. Resolves to whether it was
   * written.
   */
  setAutopilot(configuration: AutopilotConfiguration, cas?: number): Promise<boolean>
  health(options?: OperatorReadOptions): Promise<AutopilotHealth>
}
