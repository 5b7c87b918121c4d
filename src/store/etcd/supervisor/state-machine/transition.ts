import type { SupervisorAction, Probe, StartFailure } from './actions.js'
import type { SupervisorEvent, SupervisorEventOf } from './events.js'
import type { AfterExit, SupervisedProcess, SupervisorState, SupervisorPhase } from './phases.js'
import type { EtcdState } from '../types.js'
import type { FoundEtcd } from '../etcd-processes.js'
import { stopTimeoutMs } from './timing.js'

/** The result of an event: the next state, and the actions in order. */
export interface SupervisorTransition {
  readonly state: SupervisorState
  readonly actions: readonly SupervisorAction[]
}

export type StateIn<Kind extends SupervisorPhase['kind']> = SupervisorState & {
  readonly phase: Extract<SupervisorPhase, { readonly kind: Kind }>
}

/** The transitions of one kind of phase, by event. Unlisted events are ignored. */
export type PhaseHandlers<Kind extends SupervisorPhase['kind']> = {
  readonly [On in SupervisorEvent['on']]?: (
    current: StateIn<Kind>,
    event: SupervisorEventOf<On>,
  ) => SupervisorTransition
}

export const moveTo = (
  current: SupervisorState,
  phase: SupervisorPhase,
  ...actions: readonly SupervisorAction[]
): SupervisorTransition => ({
  state: { ...current, phase },
  actions,
})

/** Stays in the current phase. */
export const stay = (current: SupervisorState, ...actions: readonly SupervisorAction[]): SupervisorTransition => ({
  state: current,
  actions,
})

/** Moves to a phase and probes etcd, invalidating the results of earlier probes. */
export function probe(
  current: SupervisorState,
  phase: SupervisorPhase,
  target: Probe,
  ...before: readonly SupervisorAction[]
): SupervisorTransition {
  const lastProbeId = current.lastProbeId + 1
  return {
    state: { ...current, phase, lastProbeId },
    actions: [...before, { do: 'probe', probeId: lastProbeId, ...target }],
  }
}

/** Stops a process with SIGTERM and starts the timer for SIGKILL. */
export const stopProcess = (
  current: SupervisorState,
  child: SupervisedProcess,
  reportedState: EtcdState,
  afterExit: AfterExit,
): SupervisorTransition =>
  moveTo(
    current,
    { kind: 'terminating', child, reportedState, afterExit },
    { do: 'signal', child, signal: 'SIGTERM' },
    { do: 'start-timer', ms: stopTimeoutMs },
  )

/** Stops a process that a previous agent started and that this agent did not take over. */
export function stopLeftoverEtcd(
  current: SupervisorState,
  { pid, started }: FoundEtcd,
  reportedState: EtcdState,
  afterExit: AfterExit,
): SupervisorTransition {
  const child = { pid, started, isFromPreviousAgent: true }
  const { state, actions } = stopProcess(current, child, reportedState, afterExit)
  return { state, actions: [...actions, { do: 'await-exit', child }] }
}

/** Moves to `stopped` and resolves the pending stop calls. `failure` is why a pending start failed. */
export const toStopped = (current: SupervisorState, failure?: StartFailure): SupervisorTransition =>
  moveTo(
    current,
    { kind: 'stopped', isDamaged: current.phase.kind === 'halted' && current.phase.isDamaged },
    { do: 'cancel-timer' },
    { do: 'release-resources' },
    ...(failure === undefined ? [] : [{ do: 'finish-start-call', failure } as const]),
    { do: 'resolve-stop-calls' },
  )

/** Moves to `halted`, releases the directory and rejects the pending start call. */
export const failStart = (current: SupervisorState, failure: StartFailure): SupervisorTransition =>
  moveTo(
    current,
    {
      kind: 'halted',
      reportedState: failure.why === 'exited' && failure.cause.kind === 'removed' ? 'removed' : 'failed',
      isDamaged: failure.why === 'exited' && failure.cause.kind === 'damaged',
    },
    { do: 'cancel-timer' },
    { do: 'release-resources' },
    { do: 'finish-start-call', failure },
  )
