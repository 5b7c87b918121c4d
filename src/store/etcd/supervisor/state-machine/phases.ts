import type { FoundEtcd } from '../etcd-processes.js'
import type { EtcdStart, EtcdState } from '../types.js'

/** An etcd process that the supervisor monitors or is stopping. */
export interface SupervisedProcess {
  readonly pid: number
  /** The process start time, which distinguishes it from a later process with the same PID. */
  readonly started: string
  readonly isFromPreviousAgent: boolean
}

/**
 * A supervised process runs only in `booting`, `up`, `pre-stop` and `terminating`, and may start in `launching`,
 * `relaunching` and `cancelling`. "First start" means a start that the agent requested, as opposed to an automatic
 * restart. `reportedState` is what callers see meanwhile, `found` lists etcd processes that a previous agent left
 * running, and `backOffMs` is the delay before the restart after the next crash.
 */
export type SupervisorPhase =
  /** No process runs and no directory is locked. `isDamaged` is retained from the previous run until the next start. */
  | { readonly kind: 'stopped'; readonly isDamaged: boolean }
  /** First start: checking the etcd version, locking the directory and opening the log. */
  | { readonly kind: 'locking'; readonly start: EtcdStart }
  /** First start: checking whether an etcd left running by a previous agent can be adopted (taken over). */
  | { readonly kind: 'adopting'; readonly start: EtcdStart; readonly found: FoundEtcd }
  /** First start: storing this member's new peer URL through the first etcd found, before stopping that process. */
  | { readonly kind: 'updating-peer-url'; readonly start: EtcdStart; readonly found: readonly FoundEtcd[] }
  /** First start: the process is being started. */
  | { readonly kind: 'launching'; readonly start: EtcdStart }
  /** First start: the process runs but does not respond to peers or clients yet. */
  | { readonly kind: 'booting'; readonly child: SupervisedProcess; readonly isRestart: boolean }
  /** First start of an existing member: its disk fails. The `start` call has resolved, and the start is repeated. */
  | { readonly kind: 'awaiting-disk' }
  /** Started, at `since` in monotonic milliseconds. `hasServed` is whether this process has served clients yet. */
  | {
      readonly kind: 'up'
      readonly child: SupervisedProcess
      readonly hasServed: boolean
      readonly since: number
      readonly backOffMs: number
    }
  /** A stop was requested; the member list is read and persisted once more before the process is stopped. */
  | { readonly kind: 'pre-stop'; readonly child: SupervisedProcess }
  /** The process was signaled to exit, and is killed if it takes too long. */
  | {
      readonly kind: 'terminating'
      readonly child: SupervisedProcess
      readonly reportedState: EtcdState
      readonly afterExit: AfterExit
    }
  /** Waiting to retry after a crash or a failed restart. */
  | { readonly kind: 'backing-off'; readonly reportedState: EtcdState; readonly backOffMs: number }
  /** The process is being restarted. */
  | { readonly kind: 'relaunching'; readonly reportedState: EtcdState; readonly backOffMs: number }
  /**
   * A stop was requested during an action that cannot be interrupted. With `isStartPending`, the pending `start` call
   * must fail.
   */
  | {
      readonly kind: 'cancelling'
      readonly reportedState: EtcdState
      readonly isStartPending: boolean
      readonly found: readonly FoundEtcd[]
    }
  /** The process exited and is not restarted automatically. */
  | { readonly kind: 'halted'; readonly reportedState: 'failed' | 'removed'; readonly isDamaged: boolean }

/** What to do once a signaled process has exited. */
export type AfterExit =
  /** Finish stopping, and fail the `start` call if `isStartPending`. `found` lists other processes to stop first. */
  | { readonly do: 'stop'; readonly isStartPending: boolean; readonly found: readonly FoundEtcd[] }
  /** Continue the first start. `found` lists other processes to stop first. */
  | { readonly do: 'continue-start'; readonly start: EtcdStart; readonly found: readonly FoundEtcd[] }
  /** Fail the first start with this error. */
  | { readonly do: 'fail-start'; readonly error: unknown }
  /** Restart immediately with the changed settings. */
  | { readonly do: 'relaunch'; readonly since: number; readonly backOffMs: number }
  /** Handle the exit as if the process had exited on its own. */
  | { readonly do: 'handle-exit'; readonly since: number; readonly backOffMs: number }

export interface SupervisorState {
  readonly phase: SupervisorPhase
  /** The ID of the latest probe (status query to etcd). The results of earlier probes are ignored. */
  readonly lastProbeId: number
  /** Whether the disk was full when etcd last exited. */
  readonly wasDiskFull: boolean
  /** Whether the last exit was caused either by damage or by a failed read. */
  readonly wasUnreadable: boolean
}

export const initialState: SupervisorState = {
  phase: { kind: 'stopped', isDamaged: false },
  lastProbeId: 0,
  wasDiskFull: false,
  wasUnreadable: false,
}

/** Returns the state that callers see in a phase. */
export function publicState(phase: SupervisorPhase): EtcdState {
  switch (phase.kind) {
    case 'stopped':
      return 'stopped'
    case 'locking':
    case 'adopting':
    case 'updating-peer-url':
    case 'launching':
    case 'booting':
      return 'starting'
    case 'awaiting-disk':
      return 'restarting'
    case 'up':
      return phase.hasServed ? 'running' : 'starting'
    case 'pre-stop':
      return 'running'
    case 'terminating':
    case 'backing-off':
    case 'relaunching':
    case 'cancelling':
    case 'halted':
      return phase.reportedState
  }
}
