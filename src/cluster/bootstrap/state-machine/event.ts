/*
 * The events of the state machine. Most report the outcome of a job.
 */

import type { JobName } from './action.js'
import type { RaftPosition } from '../recovery/position.js'
import type { SurvivingServer } from '../recovery/recovery-file.js'

/** The persisted state that a server finds at startup. */
export interface DiskState {
  /** Whether etcd has data from an earlier run. */
  readonly hasData: boolean
  /** The surviving servers listed in `raft/peers.json`, or undefined if the file does not exist. */
  readonly recoveryPeers: readonly SurvivingServer[] | undefined
  /** The ID of the cluster in which the server is a voter, according to `servers.json`. */
  readonly cluster: string | undefined
  /** The server has won the election of the one server that bootstraps the cluster. */
  readonly wonBootstrapElection: boolean
  /** The server's address differs from the one that the cluster knows. */
  readonly addressChanged: boolean
}

/** The result of a job. `cluster` is a cluster ID, and `at` is the time of the result in monotonic milliseconds. */
export type JobOutcome =
  | { readonly type: 'disk-read'; readonly disk: DiskState }
  /** `raft/peers.json` recovery is over and this server is a voter: the only one, or in a quorum that still exists. */
  | { readonly type: 'recovered'; readonly cluster: string; readonly at: number }
  /** Another server continued as the only member, so this one must rejoin without its data. */
  | { readonly type: 'recovered-elsewhere' }
  /** The attempt to announce this server's changed address is over, whether or not it succeeded. */
  | { readonly type: 'address-announcement-finished' }
  /** etcd has restarted from its existing data. */
  | { readonly type: 'etcd-resumed'; readonly at: number }
  /** The server was removed from Raft or its etcd data is damaged, so it must join again as a new member. */
  | { readonly type: 'membership-lost'; readonly reason: string }
  /** A search round found no cluster to join, and this server has not won the bootstrap election. */
  | { readonly type: 'nothing-discovered' }
  | { readonly type: 'bootstrap-election-won' }
  /** The server with node ID `viaServerId` belongs to a cluster. `attemptId` is a random ID for the coming join. */
  | { readonly type: 'cluster-discovered'; readonly viaServerId: string; readonly attemptId: string }
  | { readonly type: 'bootstrapped'; readonly cluster: string; readonly at: number }
  /** The server became a voter. */
  | { readonly type: 'joined'; readonly cluster: string; readonly at: number }
  /** The server did not become a voter, for example because the attempt timed out. */
  | { readonly type: 'join-incomplete' }
  /** A voter's periodic check found no sign that it has lost its membership. */
  | { readonly type: 'membership-checked'; readonly at: number }
  /** The delay before the next search, check or retry is over. */
  | { readonly type: 'pause-elapsed' }
  /** etcd's data was moved aside. */
  | { readonly type: 'data-discarded' }
  /** This server, a voter, was removed from the Raft configuration, or else it is the last voter. */
  | { readonly type: 'left-raft'; readonly isRemoved: boolean }
  /** This server leaves while it is still a voter: it is the last one, or its etcd has not started yet. */
  | { readonly type: 'membership-retained' }
  /** The other servers were requested to remove this one, whose join a leave had interrupted. */
  | { readonly type: 'membership-released' }
  /** The other servers were notified that this one has left. */
  | { readonly type: 'leave-announced' }
  | { readonly type: 'etcd-stopped' }
  | { readonly type: 'failed'; readonly job: JobName; readonly error: unknown }

/** An input to the state machine: a job's outcome or progress, or a request to leave or stop. */
export type FormationEvent =
  | JobOutcome
  /** The running recovery has read the term and index of the last entry in this server's Raft log. */
  | { readonly type: 'log-position-read'; readonly position: RaftPosition }
  | { readonly type: 'leave' }
  | { readonly type: 'close' }

export type FormationEventOf<Type extends FormationEvent['type']> = Extract<FormationEvent, { readonly type: Type }>
