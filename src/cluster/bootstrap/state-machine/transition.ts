/*
 * Building blocks for the transitions in state-machine.ts.
 */

import { MusterError } from '../../../lib/errors.js'
import type { Action, FormationJob, FormationStep } from './action.js'
import type { FormationEvent, FormationEventOf, JobOutcome } from './event.js'
import { reportedPhase, type FormationPhase, type FormationPhaseState, type StateOf } from './state.js'

/** The next state and the actions to run: steps first, then the job. */
export interface FormationTransition {
  readonly state: FormationPhaseState
  readonly actions: readonly Action[]
}

/** A phase's transitions by event type. Other events are ignored. */
export type FormationPhaseHandlers<Name extends FormationPhase> = {
  readonly [Type in FormationEvent['type']]?: (
    state: StateOf<Name>,
    event: FormationEventOf<Type>,
  ) => FormationTransition
}

/**
 * For the phases that only wait for an interrupted job to finish: maps such a job's outcomes to one handler. Those
 * phases handle `failed` and `data-discarded` themselves.
 */
export const onAnyOutcome = <From>(handler: (state: From, event: JobOutcome) => FormationTransition) => ({
  'disk-read': handler,
  'recovered': handler,
  'recovered-elsewhere': handler,
  'address-announcement-finished': handler,
  'etcd-resumed': handler,
  'membership-lost': handler,
  'nothing-discovered': handler,
  'bootstrap-election-won': handler,
  'cluster-discovered': handler,
  'bootstrapped': handler,
  'joined': handler,
  'join-incomplete': handler,
  'membership-checked': handler,
  'pause-elapsed': handler,
})

/**
 * Delays in milliseconds. `search`: between search rounds. `member`, `newMember`: between a voter's membership checks,
 * normally and just after it became one. `failure`: before the retry of a failed job.
 */
export const delays = { search: 300, member: 2000, newMember: 500, failure: 1000 }

export const transitionTo = (state: FormationPhaseState, ...actions: readonly Action[]): FormationTransition => ({
  state,
  actions,
})
export const run = (job: FormationJob): Action => ({ do: 'run', job })
export const search: Action = run({ do: 'search' })
export const pause = (ms: number): Action => run({ do: 'pause', ms })
/** Resolves the pending start, leave or close call, or rejects it with `error`. */
export const completeCall = (call: 'start' | 'leave' | 'close', error?: unknown): FormationStep => ({
  do: 'complete-call',
  call,
  ...(error !== undefined && { error }),
})
export const stoppingError = (): MusterError =>
  new MusterError('CLUSTER_CLOSED', 'the server is stopping', { status: 503, hint: 'try another server' })

/**
 * Transitions to `serving` as a voter. The server forgets the votes that it received in the election of the server that
 * bootstraps the cluster. If it has imported its single-server store into the cluster, that store is moved aside.
 * `extraSteps` run after the store is opened and before the first job starts.
 */
export const startServing = (
  { cluster, at }: { readonly cluster: string; readonly at: number },
  ...extraSteps: readonly FormationStep[]
): FormationTransition =>
  transitionTo(
    { phase: 'serving', cluster, voterSince: at },
    { do: 'persist-membership', cluster },
    { do: 'reload-bootstrap-vote' },
    { do: 'archive-imported-store' },
    { do: 'open-store' },
    ...extraSteps,
    { do: 'reset-failure-log' },
    run({ do: 'check-membership', voterSince: at }),
  )

/**
 * Moves unusable data aside and rejoins the cluster from scratch. The record, `servers.json`, loses its cluster and
 * its vote, and `removed` in it prevents the server from bootstrapping another cluster in between. With
 * `isStartPending`, a failure also fails the server's start. With `isAfterRecovery`, `raft/peers.json` is then deleted.
 */
export const rejoinFromScratch = (
  reason: string,
  { isStartPending, isAfterRecovery = false }: { readonly isStartPending: boolean; readonly isAfterRecovery?: boolean },
): FormationTransition =>
  transitionTo(
    { phase: 'discarding-data', isStartPending, isAfterRecovery },
    {
      do: 'log',
      level: 'warn',
      message: 'this server cannot resume its cluster membership; moving its data aside and rejoining from scratch',
      fields: { reason },
    },
    { do: 'update-record', change: { removed: true, cluster: undefined, joining: undefined, bootstrap: {} } },
    { do: 'reload-bootstrap-vote' },
    run({ do: 'discard-data' }),
  )

/** The attempt failed: search for other servers again after a pause. */
export const searchAgain = (state: FormationPhaseState, { error }: FormationEventOf<'failed'>): FormationTransition =>
  transitionTo({ phase: 'searching' }, { do: 'log-failure', phase: reportedPhase(state), error }, pause(delays.failure))

/** Rejects the pending start call with the job's error, and runs nothing further. */
export const halt = (_: FormationPhaseState, { error }: FormationEventOf<'failed'>): FormationTransition =>
  transitionTo({ phase: 'halted' }, completeCall('start', error))

/** Leaves as soon as the running job finishes. */
export const leave = (): FormationTransition =>
  transitionTo({ phase: 'leaving', stage: 'awaiting-job' }, { do: 'abort-job-and-rpcs' })

/** The steps that start a shutdown. They cancel a pending leave. */
const shutdownSteps = (): readonly FormationStep[] => [
  { do: 'abort-job-and-rpcs' },
  { do: 'reject-store-waiters' },
  { do: 'request-etcd-stop' },
  completeCall('leave', stoppingError()),
]

/** Stops as soon as the running job finishes. */
export const closeAfterJob = (previous: FormationPhaseState): FormationTransition =>
  transitionTo({ phase: 'closing', previous, awaits: 'job' }, ...shutdownSteps())

/** Stops without waiting for a job. */
export const closeNow = (previous: FormationPhaseState): FormationTransition =>
  transitionTo({ phase: 'closing', previous, awaits: 'etcd' }, ...shutdownSteps(), run({ do: 'stop-etcd' }))
