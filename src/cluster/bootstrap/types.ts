import type { MusterError } from '../../lib/errors.js'
import type { Store } from '../../store/index.js'
import type { JoinFailure } from '../join-failure.js'
import type { ClusterOperator, ServerInfo } from '../types.js'
import type { Cause } from '../../model/changes.js'

/**
 * A server's progress into and out of its etcd cluster: `waiting` for other servers, `forming` (bootstrapping or
 * recovering a cluster), `entering` (joining one), `member` (a voter) or `left`. `expect` is `bootstrap_expect`.
 */
export type FormationState =
  | {
      readonly phase: 'waiting'
      readonly expect: number
      readonly known: readonly ServerInfo[]
      /** Why the known servers cannot bootstrap. */
      readonly conflict?: MusterError
      /** Set if the server has had data, and so may only join a cluster that exists. */
      readonly rejoinHint?: string | undefined
    }
  | {
      readonly phase: 'forming' | 'entering'
      /** Set while a new cluster waits for its first majority. */
      readonly voters?: { readonly count: number; readonly needed: number }
    }
  | { readonly phase: 'member'; readonly cluster: string }
  | { readonly phase: 'left' }

/**
 * Cluster formation: how a server bootstraps, joins and leaves the cluster in which each server runs an etcd member.
 */
export interface Formation {
  readonly state: FormationState
  /** What prevents this server from joining its cluster or from reaching a leader. */
  failures(): readonly JoinFailure[]
  /** What prevents other servers, which have reported that they are stuck, from working with this one. */
  peerFailures(): readonly JoinFailure[]
  /** Whether the server is leaving or stopping, or has done so. Its etcd and store stop with it. */
  readonly isLeaving: boolean
  /**
   * Resolves once this server belongs to a cluster: immediately after a restart, even without a quorum, and otherwise
   * when enough servers have joined it.
   */
  readonly store: Promise<Store>
  /** Returns all known servers, including this one, with their latest addresses. */
  servers(): readonly ServerInfo[]
  /** Whether a known server responded recently. Used for the member list before the catalog is loaded. */
  isReachable(id: string): boolean
  /** Whether a server's copy of the data is known to be damaged. Such a server votes, but neither leads nor serves. */
  isDamaged(id: string): boolean
  /**
   * The leader's Raft address (`ip:port`, or '' if there is none) and whether it is this server. Cached, so it never
   * blocks.
   */
  readonly leader: { readonly address: string; readonly isSelf: boolean }
  /** Raft addresses of the voters as last seen. */
  peers(): readonly string[]
  /**
   * Contacts the agents at these addresses, as `muster join` does, and resolves with the number that responded. Each is
   * `host[:port]`, and a host may resolve to several. Rejects with CLUSTER_JOIN_FAILED, listing each failure.
   */
  join(addresses: readonly string[]): Promise<number>
  /** Leaves Raft and moves the data aside. The other servers keep their quorum. The last voter retains both. */
  leave(): Promise<void>
  /** Removes another server from Raft. Returns false if it is not a member. */
  remove(nodeId: string, cause?: Cause): Promise<boolean>
  readonly operator: ClusterOperator
  /** Returns the `raft` section of `muster info`. */
  stats(): Promise<Readonly<Record<string, string>>>
  close(): Promise<void>
}

/** Records a change of the Raft membership of the server with a node ID, which is '' if it is unknown. */
export type RecordRaftChange = (action: string, nodeId: string, cause: Cause) => void
