import type { ChildAction, Probe, StartFailure } from './actions.js'
import type { ChildEvent, ChildEventOf } from './events.js'
import type { AfterExit, ChildProcess, ChildState, ChildPhase } from './phases.js'
import type { EtcdState } from '../types.js'
import type { FoundEtcd } from '../etcd-processes.js'
import { stopTimeoutMs } from './timing.js'

/*
 * Types and helpers for the transitions of the state machine that supervises the etcd child process.
 */

/** The result of an event: the next state, and the actions in order. */
export interface ChildTransition {
  readonly state: ChildState
  readonly actions: readonly ChildAction[]
}

export type StateIn<Kind extends ChildPhase['kind']> = ChildState & {
  readonly phase: Extract<ChildPhase, { readonly kind: Kind }>
}

/** The transitions of one kind of phase, by event. Unlisted events are ignored. */
export type PhaseHandlers<Kind extends ChildPhase['kind']> = {
  readonly [On in ChildEvent['on']]?: (current: StateIn<Kind>, event: ChildEventOf<On>) => ChildTransition
}

export const moveTo = (
  current: ChildState,
  phase: ChildPhase,
  ...actions: readonly ChildAction[]
): ChildTransition => ({
  state: { ...current, phase },
  actions,
})

/** Stays in the current phase. */
export const stay = (current: ChildState, ...actions: readonly ChildAction[]): ChildTransition => ({
  state: current,
  actions,
})

/** Moves to a phase and probes etcd, invalidating the results of earlier probes. */
export function probe(
  current: ChildState,
  phase: ChildPhase,
  target: Probe,
  ...before: readonly ChildAction[]
): ChildTransition {
  const lastProbeId = current.lastProbeId + 1
  return {
    state: { ...current, phase, lastProbeId },
    actions: [...before, { do: 'probe', probeId: lastProbeId, ...target }],
  }
}

/** Stops a process with SIGTERM and starts the timer for SIGKILL. */
export const stopProcess = (
  current: ChildState,
  child: ChildProcess,
  reportedState: EtcdState,
  then: AfterExit,
): ChildTransition =>
  moveTo(
    current,
    { kind: 'terminating', child, reportedState, then },
    { do: 'signal', child, signal: 'SIGTERM' },
    { do: 'start-timer', ms: stopTimeoutMs },
  )

/** Stops a process that a previous agent started and that this agent did not take over. */
export function stopFound(
  current: ChildState,
  { pid, started }: FoundEtcd,
  reportedState: EtcdState,
  then: AfterExit,
): ChildTransition {
  const child = { pid, started, isAdopted: true }
  const { state, actions } = stopProcess(current, child, reportedState, then)
  return { state, actions: [...actions, { do: 'await-exit', child }] }
}

/** Moves to `stopped` and resolves the pending stop calls. `failure` is why a pending start failed. */
export const toStopped = (current: ChildState, failure?: StartFailure): ChildTransition =>
  moveTo(
    current,
    { kind: 'stopped', isDamaged: current.phase.kind === 'halted' && current.phase.isDamaged },
    { do: 'cancel-timer' },
    { do: 'release' },
    ...(failure === undefined ? [] : [{ do: 'settle-start', failure } as const]),
    { do: 'resolve-stop' },
  )

/** Moves to `halted`, releases the directory and rejects the pending start call. */
export const failStart = (current: ChildState, failure: StartFailure): ChildTransition =>
  moveTo(
    current,
    {
      kind: 'halted',
      as: failure.why === 'exited' && failure.cause.kind === 'removed' ? 'removed' : 'failed',
      isDamaged: failure.why === 'exited' && failure.cause.kind === 'damaged',
    },
    { do: 'cancel-timer' },
    { do: 'release' },
    { do: 'settle-start', failure },
  )
