import type { RecordChange } from '../formation-record.js'
import type { SurvivingServer } from '../recovery/recovery-file.js'
import type { ReportedPhase } from './state.js'

/** An asynchronous action. Each completes with one event, which is `failed` if it rejects. */
export type FormationJob =
  /** Reads the persisted state. */
  | { readonly do: 'read-disk' }
  /** Agrees with the servers listed in `raft/peers.json` on which of them continues as the only member. */
  | { readonly do: 'recover'; readonly listed: readonly SurvivingServer[] }
  /** Notifies the other servers of the new address. */
  | { readonly do: 'announce-address' }
  /** Starts etcd from its existing data. */
  | { readonly do: 'resume' }
  /** Handshakes with the known servers and decides whether to join or bootstrap. */
  | { readonly do: 'search' }
  /** Bootstraps a new cluster with this server as its only member. */
  | { readonly do: 'bootstrap' }
  /** Requests Raft membership through the server with this node ID, and waits to become a voter. */
  | { readonly do: 'join'; readonly through: string; readonly token: string }
  /** Waits until this server, a learner, is promoted to voter. */
  | { readonly do: 'await-promotion' }
  /** Runs a member's periodic maintenance. `since` is when it became a voter. */
  | { readonly do: 'maintain'; readonly since: number }
  | { readonly do: 'pause'; readonly ms: number }
  /** Stops etcd and moves its data aside. */
  | { readonly do: 'clear' }
  /** Removes this server from Raft. */
  | { readonly do: 'depart' }
  /** Releases any Raft membership: unconditionally, or only if the record shows that it was joining. */
  | { readonly do: 'release-membership'; readonly when: 'always' | 'if-joining' }
  /** Notifies the other servers that this one has left. */
  | { readonly do: 'announce-leave' }
  /** Waits until etcd has stopped, even if a job started it again. */
  | { readonly do: 'stop-etcd' }

export type JobName = FormationJob['do']

/**
 * A synchronous action. Steps run in order. If one throws, the state is unchanged and the preceding job counts as
 * failed.
 */
export type FormationStep =
  /** Updates the formation record in `servers.json`. */
  | { readonly do: 'record'; readonly change: RecordChange }
  | { readonly do: 'log'; readonly level: 'info' | 'warn'; readonly message: string; readonly fields?: LogFields }
  /** Logs a failure, rate-limiting repeats. */
  | { readonly do: 'log-failure'; readonly phase: ReportedPhase; readonly error: unknown }
  /** Resets the rate limit so that the next failure is logged. */
  | { readonly do: 'reset-failure-log' }
  /** Reloads the search's bootstrap votes from the record on disk. */
  | { readonly do: 'reset-search' }
  | { readonly do: 'delete-recovery-file' }
  /** Updates etcd with the current addresses of the other servers. */
  | { readonly do: 'update-peer-addresses' }
  | { readonly do: 'record-membership'; readonly cluster: string }
  /** Moves the single-server store aside if the cluster was bootstrapped from it. */
  | { readonly do: 'finish-import' }
  | { readonly do: 'open-store' }
  /** Rejects callers that wait for the store. */
  | { readonly do: 'reject-store' }
  /** Aborts the running job and stops serving RPCs. */
  | { readonly do: 'abort' }
  /** Starts stopping etcd. */
  | { readonly do: 'request-etcd-stop' }
  /** Settles the pending start, leave or close call, rejecting it if `error` is set. */
  | { readonly do: 'settle'; readonly to: 'start' | 'leave' | 'close'; readonly error?: unknown }

/** An event leads to steps followed by at most one job. */
export type Action = FormationStep | { readonly do: 'run'; readonly job: FormationJob }

type LogFields = Readonly<Record<string, unknown>>
