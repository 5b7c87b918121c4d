import type { FoundEtcd } from '../etcd-processes.js'
import type { ExitCause } from '../logs/exit-cause.js'
import type { EtcdLine } from '../logs/log-line.js'
import type { EtcdStart } from '../types.js'
import type { SupervisedProcess } from './phases.js'

/** Each asynchronous action results in one event. */
export type SupervisorAction =
  /**
   * Checks the executable, locks etcd's directory and finds running etcd processes. Results in `directory-locked` or
   * `action-failed`.
   */
  | { readonly do: 'lock-directory' }
  /** Takes over an etcd that a previous agent started. Results in `adopted`, `not-adopted` or `action-failed`. */
  | { readonly do: 'adopt'; readonly found: FoundEtcd }
  /**
   * Stores this member's new peer URL through a previous agent's etcd, which may still have a quorum, before that
   * process is stopped. Results in `peer-url-update-finished`.
   */
  | { readonly do: 'update-peer-url'; readonly found: FoundEtcd }
  /** Spawns etcd. Results in `launched` and later `exited`, or in `action-failed`. */
  | { readonly do: 'launch'; readonly start: EtcdStart }
  /** Polls a process that a previous agent started. Results in `exited`. */
  | { readonly do: 'await-exit'; readonly child: SupervisedProcess }
  | { readonly do: 'signal'; readonly child: SupervisedProcess; readonly signal: 'SIGTERM' | 'SIGKILL' }
  | ({ readonly do: 'probe'; readonly probeId: number } & Probe)
  /** Results in `timer`. Replaces any running timer. */
  | { readonly do: 'start-timer'; readonly ms: number }
  | { readonly do: 'cancel-timer' }
  /** Unlocks the directory, stops reading etcd's log, and closes the proxy through which etcd reaches moved members. */
  | { readonly do: 'release-resources' }
  /** Increments the `etcd.restarts` metric. */
  | { readonly do: 'count-restart' }
  | { readonly do: 'report'; readonly report: LifecycleReport }
  /** Resolves the pending `start` call if `failure` is undefined, and otherwise rejects it. */
  | { readonly do: 'finish-start-call'; readonly failure: StartFailure | undefined }
  /** Resolves all pending `stop` calls. */
  | { readonly do: 'resolve-stop-calls' }

/** A status query to etcd. Only the result of the latest probe counts. */
export type Probe =
  /** Does it respond to peers or clients? Results in `boot-probed` or `boot-probe-failed`. */
  | { readonly about: 'booting'; readonly child: SupervisedProcess }
  /** Is its directory intact, and does it serve clients? Results in `directory-lost` or `clients-probed`. */
  | { readonly about: 'serving' }
  /**
   * Lists the members through the client API, and corrects this member's peer URL in the cluster. Results in
   * `client-api-members-read`.
   */
  | { readonly about: 'client-api-members' }
  /** Lists the members through the peer port, which needs no quorum. Results in `peer-port-members-read`. */
  | { readonly about: 'peer-port-members' }

/** A lifecycle event to log. */
export type LifecycleReport =
  /** A previous agent's etcd is being stopped so that a new one can start. */
  | { readonly what: 'stopping-leftover'; readonly pid: number }
  /** etcd exited because its cluster removed it. */
  | { readonly what: 'removed' }
  /** etcd exited and a restart would not help. */
  | { readonly what: 'exited-permanently'; readonly cause: ExitCause; readonly lines: readonly EtcdLine[] }
  | {
      readonly what: 'crashed'
      readonly cause: ExitCause
      readonly lines: readonly EtcdLine[]
      readonly delayMs: number
    }
  /** An automatic restart could not spawn etcd. */
  | { readonly what: 'relaunch-failed'; readonly error: unknown }

/** Why a pending `start` call fails. */
export type StartFailure =
  | { readonly why: 'exited'; readonly cause: ExitCause }
  | { readonly why: 'error'; readonly error: unknown }
  | { readonly why: 'stopped' }
