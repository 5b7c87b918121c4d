import { MusterError } from '../../../lib/errors.js'
import type { Action, Job, Step } from './action.js'
import type { Event, EventOf, Outcome } from './event.js'
import { reportedPhase, type Phase, type State, type StateOf } from './state.js'

/** The next state and the actions to run: steps first, then the job. */
export interface Transition {
  readonly state: State
  readonly actions: readonly Action[]
}

/** A phase's transitions by event type. Other events are ignored. */
export type Row<Name extends Phase> = {
  readonly [Type in Event['type']]?: (state: StateOf<Name>, event: EventOf<Type>) => Transition
}

/** Maps job outcomes other than failure to one handler, for phases that only wait for the job to finish. */
export const onAnyOutcome = <From>(ended: (state: From, event: Outcome) => Transition) => ({
  'disk-read': ended,
  'recovered': ended,
  'superseded': ended,
  'address-announced': ended,
  'resumed': ended,
  'unusable': ended,
  'nothing-found': ended,
  'may-found': ended,
  'cluster-found': ended,
  'founded': ended,
  'entered': ended,
  'not-entered': ended,
  'tended': ended,
  'paused': ended,
})

/**
 * Delays in milliseconds: between searches, between handshake rounds as a member and as a new member, and after a
 * failure.
 */
export const delays = { search: 300, member: 2000, young: 500, failure: 1000 }

export const go = (state: State, ...actions: readonly Action[]): Transition => ({ state, actions })
export const run = (job: Job): Action => ({ do: 'run', job })
export const search: Action = run({ do: 'search' })
export const pause = (ms: number): Action => run({ do: 'pause', ms })
/** Resolves the pending start, leave or close call, or rejects it with `error`. */
export const settleCall = (to: 'start' | 'leave' | 'close', error?: unknown): Step => ({
  do: 'answer',
  to,
  ...(error !== undefined && { error }),
})
export const stopping = (): MusterError =>
  new MusterError('CLUSTER_CLOSED', 'the server is stopping', { status: 503, hint: 'try another server' })

/**
 * Transitions to `serving` as a voter. `extraSteps` run after the membership is set up and before maintenance starts.
 */
export const serve = (
  { cluster, at }: { readonly cluster: string; readonly at: number },
  ...others: readonly Step[]
): Transition =>
  go(
    { phase: 'serving', cluster, since: at },
    { do: 'record-membership', cluster },
    { do: 'reset-search' },
    { do: 'finish-import' },
    { do: 'open-store' },
    ...others,
    { do: 'forget-failures' },
    run({ do: 'tend', since: at }),
  )

/**
 * Moves unusable data aside and rejoins the cluster from scratch. The server never bootstraps another cluster in
 * between.
 */
export const rejoinFromScratch = (
  reason: string,
  { atStart, recovered = false }: { readonly atStart: boolean; readonly recovered?: boolean },
): Transition =>
  go(
    { phase: 'clearing', atStart, recovered },
    {
      do: 'log',
      level: 'warn',
      message: 'this server cannot resume its cluster membership; moving its data aside and rejoining from scratch',
      fields: { reason },
    },
    { do: 'record', change: { removed: true, cluster: undefined, entering: undefined, founding: {} } },
    { do: 'reset-search' },
    run({ do: 'clear' }),
  )

/** The attempt failed: search for other servers again after a pause. */
export const searchAgain = (state: State, { error }: EventOf<'failed'>): Transition =>
  go({ phase: 'searching' }, { do: 'log-failure', phase: reportedPhase(state), error }, pause(delays.failure))

/** Fails the start. */
export const halt = (_: State, { error }: EventOf<'failed'>): Transition =>
  go({ phase: 'halted' }, settleCall('start', error))

/** Leaves as soon as the running job finishes. */
export const leave = (): Transition => go({ phase: 'leaving', step: 'ending' }, { do: 'abort' })

/** The steps that start a shutdown. They cancel a pending leave. */
const close = (): readonly Step[] => [
  { do: 'abort' },
  { do: 'refuse-store' },
  { do: 'begin-stop' },
  settleCall('leave', stopping()),
]

/** Stops as soon as the running job finishes. */
export const closeAfterJob = (was: State): Transition => go({ phase: 'closing', was, awaits: 'job' }, ...close())

/** Stops without waiting for a job. */
export const closeNow = (was: State): Transition =>
  go({ phase: 'closing', was, awaits: 'etcd' }, ...close(), run({ do: 'stop-etcd' }))
