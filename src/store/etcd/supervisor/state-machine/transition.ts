import type { ChildAction, Probe, StartFailure } from './actions.js'
import type { ChildEvent, EventOf } from './events.js'
import type { AfterExit, ChildProcess, ChildState, Phase } from './phases.js'
import type { EtcdState } from '../types.js'
import type { FoundEtcd } from '../etcd-processes.js'
import { stopTimeoutMs } from './timing.js'

/** The result of an event: the next state, and the actions in order. */
export interface Transition {
  readonly state: ChildState
  readonly actions: readonly ChildAction[]
}

export type StateIn<Kind extends Phase['kind']> = ChildState & {
  readonly phase: Extract<Phase, { readonly kind: Kind }>
}

/** The transitions of one kind of phase, by event. Unlisted events are ignored. */
export type Row<Kind extends Phase['kind']> = {
  readonly [On in ChildEvent['on']]?: (now: StateIn<Kind>, event: EventOf<On>) => Transition
}

export const go = (now: ChildState, phase: Phase, ...actions: readonly ChildAction[]): Transition => ({
  state: { ...now, phase },
  actions,
})

/** Stays in the current phase. */
export const stay = (now: ChildState, ...actions: readonly ChildAction[]): Transition => ({ state: now, actions })

/** Moves to a phase and probes etcd, invalidating the results of earlier probes. */
export function probe(now: ChildState, phase: Phase, question: Probe, ...before: readonly ChildAction[]): Transition {
  const questions = now.questions + 1
  return {
    state: { ...now, phase, questions },
    actions: [...before, { do: 'ask', question: questions, ...question }],
  }
}

/** Stops a process with SIGTERM and starts the timer for SIGKILL. */
export const stopProcess = (now: ChildState, child: ChildProcess, shown: EtcdState, then: AfterExit): Transition =>
  go(
    now,
    { kind: 'ending', child, shown, then },
    { do: 'signal', child, signal: 'SIGTERM' },
    { do: 'start-timer', ms: stopTimeoutMs },
  )

/** Stops a process that a previous agent started and that was not adopted. */
export function stopFound(now: ChildState, { pid, started }: FoundEtcd, shown: EtcdState, then: AfterExit): Transition {
  const child = { pid, started, isAdopted: true }
  const { state, actions } = stopProcess(now, child, shown, then)
  return { state, actions: [...actions, { do: 'await-exit', child }] }
}

/** Moves to `stopped` and resolves the pending stop calls. `failure` is why a pending start failed. */
export const toStopped = (now: ChildState, failure?: StartFailure): Transition =>
  go(
    now,
    { kind: 'stopped', isDamaged: now.phase.kind === 'ended' && now.phase.isDamaged },
    { do: 'cancel-timer' },
    { do: 'release' },
    ...(failure === undefined ? [] : [{ do: 'answer-start', failure } as const]),
    { do: 'answer-stop' },
  )

export const failStart = (now: ChildState, failure: StartFailure): Transition =>
  go(
    now,
    {
      kind: 'ended',
      as: failure.why === 'exited' && failure.cause.kind === 'removed' ? 'removed' : 'failed',
      isDamaged: failure.why === 'exited' && failure.cause.kind === 'damaged',
    },
    { do: 'cancel-timer' },
    { do: 'release' },
    { do: 'answer-start', failure },
  )
