import type { FoundEtcd } from '../etcd-processes.js'
import type { EtcdLine } from '../logs/log-line.js'
import type { EtcdStart } from '../types.js'
import type { SupervisedProcess } from './phases.js'

/**
 * Requests from the supervisor's owner, and results of the actions in `actions.ts`. `at` is monotonic milliseconds.
 * `probeId` numbers the probes, so that the result of an outdated one can be ignored.
 */
export type SupervisorEvent =
  /** The agent requests a start; `start` specifies whether to bootstrap, join or use the existing data. */
  | { readonly on: 'start'; readonly start: EtcdStart }
  | { readonly on: 'stop' }
  /** The executable is usable and etcd's directory is locked. `found` lists etcd processes that already use it. */
  | { readonly on: 'directory-locked'; readonly found: readonly FoundEtcd[] }
  /** The supervisor has taken over the etcd that a previous agent left running. */
  | { readonly on: 'adopted' }
  /** That etcd cannot be taken over, for example because its flags differ from the current configuration. */
  | { readonly on: 'not-adopted' }
  /** The attempt to store this member's new peer URL through a leftover etcd has finished, successfully or not. */
  | { readonly on: 'peer-url-update-finished' }
  /** A new etcd process was spawned. */
  | { readonly on: 'launched'; readonly child: SupervisedProcess; readonly at: number }
  /** Locking the directory, adopting or launching failed. `hasData` is whether the directory holds a member's data. */
  | { readonly on: 'action-failed'; readonly error: unknown; readonly hasData: boolean }
  | ({ readonly on: 'exited'; readonly at: number } & ExitDetails)
  /** `isUp` is whether the starting etcd responds to peers or clients yet. */
  | { readonly on: 'boot-probed'; readonly probeId: number; readonly isUp: boolean; readonly at: number }
  | { readonly on: 'boot-probe-failed'; readonly probeId: number; readonly error: unknown }
  /** `servesClients` is whether etcd responded on its client socket. */
  | { readonly on: 'clients-probed'; readonly probeId: number; readonly servesClients: boolean }
  /** etcd's directory was removed, moved or replaced while etcd was running. */
  | { readonly on: 'directory-lost'; readonly probeId: number }
  /**
   * The member list was requested through etcd's client API. `areAddressesCurrent` is whether the cluster has a leader
   * and no address that it stores is known to be outdated.
   */
  | { readonly on: 'client-api-members-read'; readonly probeId: number; readonly areAddressesCurrent: boolean }
  /**
   * The member list was requested from etcd's peer port, which works without a quorum. `needsProxy` is as for
   * `proxy-needed`.
   */
  | { readonly on: 'peer-port-members-read'; readonly probeId: number; readonly needsProxy: boolean }
  /** A member's address has changed, and etcd was started without the agent's proxy that forwards to the new one. */
  | { readonly on: 'proxy-needed' }
  /** etcd has applied a snapshot from the leader, and has had time to start serving clients since. */
  | { readonly on: 'snapshot-applied' }
  /** The TLS settings for peer connections changed, and etcd must restart now to apply them. */
  | { readonly on: 'peer-tls-changed' }
  /** The timer of the last `start-timer` action has fired. */
  | { readonly on: 'timer' }

/** What is known about an etcd process that has exited. */
export interface ExitDetails {
  /** Code and signal are unknown for a process that a previous agent started. */
  readonly code?: number
  readonly signal?: string
  /** The last lines of its log. */
  readonly lines: readonly EtcdLine[]
  /** Whether its disk has too little free space for etcd. */
  readonly isDiskFull: boolean
  /** Whether its directory is still the one that was locked. */
  readonly isDirectoryIntact: boolean
}

export type SupervisorEventOf<On extends SupervisorEvent['on']> = Extract<SupervisorEvent, { readonly on: On }>
