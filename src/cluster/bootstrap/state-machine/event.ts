import type { JobName } from './action.js'
import type { Position } from '../recovery/position.js'
import type { SurvivingServer } from '../recovery/recovery-file.js'

/** The persisted state that a server finds at startup. */
export interface Disk {
  readonly hasData: boolean
  /** The surviving servers listed in `raft/peers.json`, or undefined if the file does not exist. */
  readonly listed: readonly SurvivingServer[] | undefined
  /** The cluster in which the server is a voter, according to its record. */
  readonly cluster: string | undefined
  /** The server has enough votes to bootstrap a cluster. */
  readonly decided: boolean
  /** The server's address differs from the one that the cluster knows. */
  readonly moved: boolean
}

/** The result of a job. `at` is in monotonic milliseconds. */
export type Outcome =
  | { readonly type: 'disk-read'; readonly disk: Disk }
  /** The server continues after `raft/peers.json` recovery, either alone or because a quorum exists. */
  | { readonly type: 'recovered'; readonly cluster: string; readonly at: number }
  /** Another server performed the recovery. */
  | { readonly type: 'superseded' }
  | { readonly type: 'address-announced' }
  | { readonly type: 'resumed'; readonly at: number }
  /** The server cannot resume its previous membership. */
  | { readonly type: 'unusable'; readonly reason: string }
  | { readonly type: 'nothing-found' }
  | { readonly type: 'may-found' }
  /** A server that belongs to a cluster responded. */
  | { readonly type: 'cluster-found'; readonly through: string; readonly token: string }
  | { readonly type: 'founded'; readonly cluster: string; readonly at: number }
  /** The server became a voter. */
  | { readonly type: 'entered'; readonly cluster: string; readonly at: number }
  | { readonly type: 'not-entered' }
  | { readonly type: 'tended'; readonly at: number }
  | { readonly type: 'paused' }
  | { readonly type: 'cleared' }
  | { readonly type: 'departed' }
  | { readonly type: 'place-given-back' }
  | { readonly type: 'farewell-said' }
  | { readonly type: 'etcd-stopped' }
  | { readonly type: 'failed'; readonly job: JobName; readonly error: unknown }

/** An input to the state machine: a job's outcome or progress, or a request to leave or stop. */
export type Event =
  | Outcome
  | { readonly type: 'position-known'; readonly position: Position }
  | { readonly type: 'leave' }
  | { readonly type: 'close' }

export type EventOf<Type extends Event['type']> = Extract<Event, { readonly type: Type }>
