import type { JobName } from './action.js'
import type { RaftPosition } from '../recovery/position.js'
import type { SurvivingServer } from '../recovery/recovery-file.js'

/** The persisted state that a server finds at startup. */
export interface DiskState {
  readonly hasData: boolean
  /** The surviving servers listed in `raft/peers.json`, or undefined if the file does not exist. */
  readonly listed: readonly SurvivingServer[] | undefined
  /** The cluster in which the server is a voter, according to its record. */
  readonly cluster: string | undefined
  /** The server has enough votes to bootstrap a cluster. */
  readonly decided: boolean
  /** The server's address differs from the one that the cluster knows. */
  readonly addressChanged: boolean
}

/** The result of a job. `at` is in monotonic milliseconds. */
export type JobOutcome =
  | { readonly type: 'disk-read'; readonly disk: DiskState }
  /** The server continues after `raft/peers.json` recovery, either alone or because a quorum exists. */
  | { readonly type: 'recovered'; readonly cluster: string; readonly at: number }
  /** Another server performed the recovery. */
  | { readonly type: 'superseded' }
  | { readonly type: 'address-announced' }
  | { readonly type: 'resumed'; readonly at: number }
  /** The server cannot resume its previous membership. */
  | { readonly type: 'unusable'; readonly reason: string }
  | { readonly type: 'nothing-discovered' }
  | { readonly type: 'may-bootstrap' }
  /** A server that belongs to a cluster responded. */
  | { readonly type: 'cluster-discovered'; readonly through: string; readonly token: string }
  | { readonly type: 'bootstrapped'; readonly cluster: string; readonly at: number }
  /** The server became a voter. */
  | { readonly type: 'joined'; readonly cluster: string; readonly at: number }
  | { readonly type: 'not-joined' }
  | { readonly type: 'maintained'; readonly at: number }
  | { readonly type: 'paused' }
  | { readonly type: 'cleared' }
  | { readonly type: 'departed' }
  | { readonly type: 'membership-released' }
  | { readonly type: 'leave-announced' }
  | { readonly type: 'etcd-stopped' }
  | { readonly type: 'failed'; readonly job: JobName; readonly error: unknown }

/** An input to the state machine: a job's outcome or progress, or a request to leave or stop. */
export type FormationEvent =
  | JobOutcome
  | { readonly type: 'position-known'; readonly position: RaftPosition }
  | { readonly type: 'leave' }
  | { readonly type: 'close' }

export type FormationEventOf<Type extends FormationEvent['type']> = Extract<FormationEvent, { readonly type: Type }>
