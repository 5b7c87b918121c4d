import type { FoundEtcd } from '../etcd-processes.js'
import type { ExitCause } from '../logs/exit-cause.js'
import type { EtcdLine } from '../logs/log-line.js'
import type { EtcdStart } from '../types.js'
import type { ChildProcess } from './phases.js'

/**
 * Actions of the state machine that supervises the etcd child process. Each asynchronous action results in one event.
 */
export type ChildAction =
  /** Checks the executable, locks the directory and finds running etcd processes. Results in `opened` or `failed`. */
  | { readonly do: 'open' }
  /** Takes over an etcd that a previous agent started. Results in `adopted`, `not-adopted` or `failed`. */
  | { readonly do: 'adopt'; readonly found: FoundEtcd }
  /** Stores this member's new address through an etcd that is about to be stopped. Results in `announced`. */
  | { readonly do: 'announce'; readonly found: FoundEtcd }
  /** Results in `launched` and later `exited`, or in `failed`. */
  | { readonly do: 'launch'; readonly start: EtcdStart }
  /** For a process that is not our child. Results in `exited`. */
  | { readonly do: 'await-exit'; readonly child: ChildProcess }
  | { readonly do: 'signal'; readonly child: ChildProcess; readonly signal: 'SIGTERM' | 'SIGKILL' }
  | ({ readonly do: 'probe'; readonly probeId: number } & Probe)
  /** Results in `timer`. Replaces any running timer. */
  | { readonly do: 'start-timer'; readonly ms: number }
  | { readonly do: 'cancel-timer' }
  /** Releases the directory lock, the log tail and the proxy for servers that have moved. */
  | { readonly do: 'release' }
  | { readonly do: 'count-restart' }
  | { readonly do: 'report'; readonly report: ChildReport }
  /** Settles the pending `start` call. */
  | { readonly do: 'settle-start'; readonly failure: StartFailure | undefined }
  /** Resolves all pending `stop` calls. */
  | { readonly do: 'resolve-stop' }

/** A probe of etcd. Only the result of the latest probe counts. */
export type Probe =
  /** Does it respond to peers or clients? Results in `boot-probed` or `boot-probe-failed`. */
  | { readonly about: 'booting'; readonly child: ChildProcess }
  /** Is its directory intact, and does it serve clients? Results in `displaced` or `clients-probed`. */
  | { readonly about: 'serving' }
  /** What are the cluster's members, and does it know this member's address? Results in `members-read`. */
  | { readonly about: 'members' }
  /** Which members does its peer port list? Results in `peers-read`. */
  | { readonly about: 'peers' }

/** A lifecycle event to log. */
export type ChildReport =
  | { readonly what: 'replaced'; readonly pid: number }
  | { readonly what: 'removed' }
  | { readonly what: 'given-up'; readonly cause: ExitCause; readonly lines: readonly EtcdLine[] }
  | {
      readonly what: 'crashed'
      readonly cause: ExitCause
      readonly lines: readonly EtcdLine[]
      readonly delayMs: number
    }
  | { readonly what: 'not-launched'; readonly error: unknown }

/** Why a pending `start` call fails. */
export type StartFailure =
  | { readonly why: 'exited'; readonly cause: ExitCause }
  | { readonly why: 'error'; readonly error: unknown }
  | { readonly why: 'stopped' }
