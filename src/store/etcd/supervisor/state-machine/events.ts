import type { FoundEtcd } from '../etcd-processes.js'
import type { EtcdLine } from '../logs/log-line.js'
import type { EtcdStart } from '../types.js'
import type { ChildProcess } from './phases.js'

/**
 * Inputs of the state machine that supervises the etcd child process: requests and action results. `at` is monotonic
 * milliseconds; `probeId` is the sequence number of the probe.
 */
export type ChildEvent =
  | { readonly on: 'start'; readonly start: EtcdStart }
  | { readonly on: 'stop' }
  /** The executable, lock and log are ready. `found` lists the etcd processes that use the directory. */
  | { readonly on: 'opened'; readonly found: readonly FoundEtcd[] }
  | { readonly on: 'adopted' }
  /** The running etcd does not match the current configuration. */
  | { readonly on: 'not-adopted' }
  /** The etcd about to be stopped was given the new address, or could not be. */
  | { readonly on: 'announced' }
  | { readonly on: 'launched'; readonly child: ChildProcess; readonly at: number }
  /** `open`, `adopt` or `launch` failed. `hasData` is whether the directory holds a member's data. */
  | { readonly on: 'failed'; readonly error: unknown; readonly hasData: boolean }
  | ({ readonly on: 'exited'; readonly at: number } & ExitDetails)
  | { readonly on: 'boot-probed'; readonly probeId: number; readonly isUp: boolean; readonly at: number }
  | { readonly on: 'boot-probe-failed'; readonly probeId: number; readonly error: unknown }
  | { readonly on: 'clients-probed'; readonly probeId: number; readonly serves: boolean }
  /** The locked directory was removed, moved or replaced. */
  | { readonly on: 'displaced'; readonly probeId: number }
  /** `isSettled` is whether the cluster knows this member's address and no other member has moved. */
  | { readonly on: 'members-read'; readonly probeId: number; readonly isSettled: boolean }
  /** `needsProxy` is whether some of the listed members are reachable only through the proxy. */
  | { readonly on: 'peers-read'; readonly probeId: number; readonly needsProxy: boolean }
  /** A member has moved, and etcd was started without the proxy needed to reach it. */
  | { readonly on: 'proxy-needed' }
  /** The peer connection settings changed, and etcd must restart now to apply them. */
  | { readonly on: 'change-planned' }
  | { readonly on: 'timer' }

export interface ExitDetails {
  /** Code and signal are unknown for a process that is not our child. */
  readonly code?: number
  readonly signal?: string
  /** The last lines of its log. */
  readonly lines: readonly EtcdLine[]
  /** Whether its disk has too little free space for etcd. */
  readonly isDiskFull: boolean
  /** Whether its directory is still the one that was locked. */
  readonly isDirectoryIntact: boolean
}

export type ChildEventOf<On extends ChildEvent['on']> = Extract<ChildEvent, { readonly on: On }>
