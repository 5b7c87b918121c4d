/*
 * The side effects that the state machine can request.
 */

import type { RecordChange } from '../formation-record.js'
import type { SurvivingServer } from '../recovery/recovery-file.js'
import type { ReportedPhase } from './state.js'

/** An asynchronous action ("job"). Each completes with one event, which is `failed` if it rejects. */
export type FormationJob =
  /** Reads the record and `raft/peers.json`, and checks whether etcd has data. */
  | { readonly do: 'read-disk' }
  /** Agrees with the servers listed in `raft/peers.json` on which of them continues as the only member. */
  | { readonly do: 'recover'; readonly recoveryPeers: readonly SurvivingServer[] }
  /** Has another server store this server's changed address in the Raft member list. Best effort. */
  | { readonly do: 'announce-address' }
  /** Starts etcd from its existing data. */
  | { readonly do: 'resume' }
  /** Handshakes with the known servers and decides whether to join or bootstrap. */
  | { readonly do: 'search' }
  /** Bootstraps a new cluster with this server as its only member. */
  | { readonly do: 'bootstrap' }
  /** Joins Raft through the server whose node ID is `viaServerId`, and waits to become a voter. */
  | { readonly do: 'join'; readonly viaServerId: string; readonly attemptId: string }
  /** Waits until this server, a learner, is promoted to voter. */
  | { readonly do: 'await-promotion' }
  /** Handshakes with the other servers and checks that this one, a voter, is still a Raft member. */
  | { readonly do: 'check-membership'; readonly voterSince: number }
  | { readonly do: 'pause'; readonly ms: number }
  /** Stops etcd and moves its data aside. */
  | { readonly do: 'discard-data' }
  /** Removes this server, a voter, from Raft. */
  | { readonly do: 'leave-raft' }
  /** Requests removal from Raft after an interrupted join: always, or only if the record shows an unfinished join. */
  | { readonly do: 'release-membership'; readonly when: 'always' | 'if-joining' }
  /** Notifies the other servers that this one has left. */
  | { readonly do: 'announce-leave' }
  /** Waits until etcd has stopped, even if a job started it again. */
  | { readonly do: 'stop-etcd' }

export type JobName = FormationJob['do']

/**
 * A synchronous action ("step"). Steps run in order. If one throws, the state is unchanged and the preceding job counts
 * as failed.
 */
export type FormationStep =
  /** Updates the formation record in `servers.json`. */
  | { readonly do: 'update-record'; readonly change: RecordChange }
  | { readonly do: 'log'; readonly level: 'info' | 'warn'; readonly message: string; readonly fields?: LogFields }
  /** Logs a failure, rate-limiting repeats. */
  | { readonly do: 'log-failure'; readonly phase: ReportedPhase; readonly error: unknown }
  /** Resets the rate limit so that the next failure is logged. */
  | { readonly do: 'reset-failure-log' }
  /** Reloads this server's vote in the bootstrap election from the record. */
  | { readonly do: 'reload-bootstrap-vote' }
  /** Deletes `raft/peers.json`. */
  | { readonly do: 'delete-recovery-file' }
  /** Passes the current addresses of the other servers to the etcd supervisor. */
  | { readonly do: 'update-peer-addresses' }
  /** Persists that this server is a voter in the cluster with this ID. */
  | { readonly do: 'persist-membership'; readonly cluster: string }
  /** Moves aside the store that this server used without etcd, if it has imported that store into the cluster. */
  | { readonly do: 'archive-imported-store' }
  /** Opens the key-value store on the local etcd, unless a new cluster still waits for its first majority. */
  | { readonly do: 'open-store' }
  /** Rejects callers that wait for the store. */
  | { readonly do: 'reject-store-waiters' }
  /** Aborts the running job and stops serving RPCs. */
  | { readonly do: 'abort-job-and-rpcs' }
  /** Starts etcd's shutdown without waiting for it. */
  | { readonly do: 'request-etcd-stop' }
  /** Resolves the promise of the pending start, leave or close call, or rejects it if `error` is set. */
  | { readonly do: 'complete-call'; readonly call: 'start' | 'leave' | 'close'; readonly error?: unknown }

/** An event leads to steps followed by at most one job. */
export type Action = FormationStep | { readonly do: 'run'; readonly job: FormationJob }

type LogFields = Readonly<Record<string, unknown>>
