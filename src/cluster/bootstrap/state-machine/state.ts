import type { RaftPosition } from '../recovery/position.js'

/** `cluster` is a cluster ID, and `job` is the one that the machine is waiting for. */
export type FormationPhaseState =
  /** Reading the persisted state. */
  | { readonly phase: 'starting' }
  /** Recovering from a lost quorum with `raft/peers.json`. `position` is the end of the local Raft log, once known. */
  | { readonly phase: 'recovering'; readonly position: RaftPosition | undefined }
  /** Announcing a new address before etcd starts. `cluster` is as in `resuming`. */
  | { readonly phase: 'announcing-address'; readonly cluster: string | undefined }
  /** Starting etcd from existing data. `cluster` is the one it is a voter in, or undefined if it is not a voter yet. */
  | { readonly phase: 'resuming'; readonly cluster: string | undefined }
  /** Searching for other servers. */
  | { readonly phase: 'searching' }
  /** Bootstrapping a cluster after receiving enough votes. */
  | { readonly phase: 'bootstrapping' }
  /** Joining another server's cluster. `attemptId` is a random ID that the cluster calls back to verify. */
  | { readonly phase: 'joining'; readonly attemptId: string }
  /** Added to Raft before this start, and not yet promoted to voter. */
  | { readonly phase: 'awaiting-promotion' }
  /**
   * Moving unusable etcd data aside in order to rejoin. With `isStartPending`, a failure also fails the server's start.
   * With `isAfterRecovery`, `raft/peers.json` is deleted afterward.
   */
  | { readonly phase: 'discarding-data'; readonly isStartPending: boolean; readonly isAfterRecovery: boolean }
  /** A voter in normal operation. `voterSince` is in monotonic milliseconds. */
  | { readonly phase: 'serving'; readonly cluster: string; readonly voterSince: number }
  /** A voter that has requested its removal from Raft. */
  | { readonly phase: 'leaving-raft'; readonly cluster: string; readonly voterSince: number }
  /** Leaving, after `leaving-raft` or without being a voter. The stages run in the order listed. */
  | {
      readonly phase: 'leaving'
      readonly stage: 'awaiting-job' | 'releasing-membership' | 'announcing-leave' | 'discarding-data'
    }
  | { readonly phase: 'left' }
  /** The start failed, and the server must not continue. */
  | { readonly phase: 'halted' }
  /** Stopping from the state `previous`. Waits for the running job, then for etcd. */
  | { readonly phase: 'closing'; readonly previous: FormationPhaseState; readonly awaits: 'job' | 'etcd' }
  | { readonly phase: 'closed'; readonly previous: FormationPhaseState }

export type FormationPhase = FormationPhaseState['phase']
export type StateOf<Name extends FormationPhase> = Extract<FormationPhaseState, { readonly phase: Name }>

/**
 * The coarser phase that status and logs show: `waiting` (starting up, or searching for servers), `forming`
 * (bootstrapping or recovering a cluster), `entering` (joining one, until promoted), `member` (a voter) or `left`.
 */
export type ReportedPhase = 'waiting' | 'forming' | 'entering' | 'member' | 'left'

const reportedPhases = {
  'starting': 'waiting',
  'recovering': 'forming',
  'announcing-address': 'waiting',
  'resuming': 'waiting',
  'searching': 'waiting',
  'bootstrapping': 'forming',
  'joining': 'entering',
  'awaiting-promotion': 'entering',
  'discarding-data': 'waiting',
  'serving': 'member',
  'leaving-raft': 'member',
  'leaving': 'left',
  'left': 'left',
  'halted': 'waiting',
} as const satisfies Record<Exclude<FormationPhase, 'closing' | 'closed'>, ReportedPhase>

/** Returns the reported phase. A stopping server reports its previous phase. */
export const reportedPhase = (state: FormationPhaseState): ReportedPhase =>
  state.phase === 'closing' || state.phase === 'closed' ? reportedPhase(state.previous) : reportedPhases[state.phase]

/** Returns the ID of the cluster in which this server considers itself a voter, if any. */
export const clusterOf = (state: FormationPhaseState): string | undefined =>
  state.phase === 'serving' || state.phase === 'leaving-raft'
    ? state.cluster
    : state.phase === 'closing' || state.phase === 'closed'
      ? clusterOf(state.previous)
      : undefined
