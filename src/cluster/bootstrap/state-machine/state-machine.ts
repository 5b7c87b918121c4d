/*
 * Takes a server through bootstrapping, joining and leaving an etcd cluster. Each table maps one phase's events to the
 * next state, its steps and at most one job.
 */

import type { FormationEvent, FormationEventOf, JobOutcome } from './event.js'
import {
  transitionTo,
  run,
  completeCall,
  closeAfterJob,
  halt,
  leave,
  search,
  startServing,
  rejoinFromScratch,
  delays,
  pause,
  searchAgain,
  closeNow,
  onAnyOutcome,
  stoppingError,
  type FormationPhaseHandlers,
  type FormationTransition,
} from './transition.js'
import type { FormationPhase, FormationPhaseState, StateOf } from './state.js'
import type { FormationStep, FormationJob } from './action.js'

/**
 * A server with etcd data restarts etcd from it, or recovers if `raft/peers.json` exists. Any other server searches for
 * a cluster; if it has already won the bootstrap election, the search leads straight to the bootstrap.
 */
const starting: FormationPhaseHandlers<'starting'> = {
  'disk-read': (_, { disk: { hasData, recoveryPeers, cluster, wonBootstrapElection, addressChanged } }) => {
    // The data of an interrupted bootstrap may be an incomplete import, which must not be recovered.
    if (!hasData || (wonBootstrapElection && cluster === undefined)) {
      const deleteUselessFile: readonly FormationStep[] =
        recoveryPeers === undefined
          ? []
          : [
              {
                do: 'log',
                level: 'warn',
                message: 'deleting raft/peers.json because there is no data to recover',
              },
              { do: 'delete-recovery-file' },
            ]
      // The Raft membership is useless without its data, but the cluster may still exist, so search for it.
      const recordRemoval: readonly FormationStep[] =
        cluster === undefined
          ? []
          : [{ do: 'update-record', change: { cluster: undefined, removed: true, bootstrap: {} } }]
      return transitionTo({ phase: 'searching' }, ...deleteUselessFile, ...recordRemoval, completeCall('start'), search)
    }
    if (recoveryPeers !== undefined)
      return transitionTo({ phase: 'recovering', position: undefined }, run({ do: 'recover', recoveryPeers }))
    if (addressChanged) return transitionTo({ phase: 'announcing-address', cluster }, run({ do: 'announce-address' }))
    return transitionTo({ phase: 'resuming', cluster }, { do: 'update-peer-addresses' }, run({ do: 'resume' }))
  },
  'failed': halt,
  leave,
  'close': closeAfterJob,
}

const recovering: FormationPhaseHandlers<'recovering'> = {
  'log-position-read': (state, { position }) => transitionTo({ ...state, position }),
  'recovered': (_, event) => {
    // Delete the file before the first write is accepted, so that no later start repeats the recovery.
    const { state, actions } = startServing(event, completeCall('start'))
    return transitionTo(state, { do: 'delete-recovery-file' }, ...actions)
  },
  'recovered-elsewhere': () =>
    rejoinFromScratch('another server performed the recovery from raft/peers.json', {
      isStartPending: true,
      isAfterRecovery: true,
    }),
  'failed': halt,
  leave,
  'close': closeAfterJob,
}

const announcingAddress: FormationPhaseHandlers<'announcing-address'> = {
  'address-announcement-finished': ({ cluster }) =>
    transitionTo({ phase: 'resuming', cluster }, { do: 'update-peer-addresses' }, run({ do: 'resume' })),
  'membership-lost': (_, { reason }) => rejoinFromScratch(reason, { isStartPending: true }),
  'failed': halt,
  leave,
  'close': closeAfterJob,
}

const resuming: FormationPhaseHandlers<'resuming'> = {
  'etcd-resumed': ({ cluster }, { at }) =>
    cluster === undefined
      ? transitionTo({ phase: 'awaiting-promotion' }, completeCall('start'), run({ do: 'await-promotion' }))
      : startServing({ cluster, at }, completeCall('start')),
  'membership-lost': (_, { reason }) => rejoinFromScratch(reason, { isStartPending: true }),
  'failed': halt,
  leave,
  'close': closeAfterJob,
}

const searching: FormationPhaseHandlers<'searching'> = {
  'nothing-discovered': state => transitionTo(state, pause(delays.search)),
  'pause-elapsed': state => transitionTo(state, search),
  'bootstrap-election-won': () => transitionTo({ phase: 'bootstrapping' }, run({ do: 'bootstrap' })),
  'cluster-discovered': (_, { viaServerId, attemptId }) =>
    transitionTo({ phase: 'joining', attemptId }, run({ do: 'join', viaServerId, attemptId })),
  'failed': searchAgain,
  leave,
  'close': closeAfterJob,
}

const bootstrapping: FormationPhaseHandlers<'bootstrapping'> = {
  bootstrapped: (_, event) => startServing(event),
  // The record shows that this server won the election, so the search leads back here. No other server can bootstrap
  // while this one holds their votes.
  failed: searchAgain,
  leave,
  close: closeAfterJob,
}

const joining: FormationPhaseHandlers<'joining'> = {
  'joined': (_, event) => startServing(event),
  'join-incomplete': () => transitionTo({ phase: 'searching' }, pause(delays.search)),
  'failed': searchAgain,
  leave,
  'close': closeAfterJob,
}

const awaitingPromotion: FormationPhaseHandlers<'awaiting-promotion'> = {
  'joined': (_, event) => startServing(event),
  'join-incomplete': state => transitionTo(state, run({ do: 'await-promotion' })),
  'membership-lost': (_, { reason }) => rejoinFromScratch(reason, { isStartPending: false }),
  'failed': searchAgain,
  leave,
  'close': closeAfterJob,
}

const discardingData: FormationPhaseHandlers<'discarding-data'> = {
  'data-discarded': ({ isStartPending, isAfterRecovery }) => {
    const deleteFile: readonly FormationStep[] = isAfterRecovery ? [{ do: 'delete-recovery-file' }] : []
    return transitionTo(
      { phase: 'searching' },
      ...deleteFile,
      ...(isStartPending ? [completeCall('start')] : []),
      search,
    )
  },
  'failed': (state, event) => (state.isStartPending ? halt(state, event) : searchAgain(state, event)),
  leave,
  'close': closeAfterJob,
}

/** How long a new member handshakes more often, so that servers joining in quick succession soon know each other. */
const newMemberMs = 15_000

type VoterState = StateOf<'serving' | 'leaving-raft'>

/** Transitions that apply while the server is a voter, including while its removal from Raft is in progress. */
const voterHandlers = {
  'membership-checked': (state: VoterState, { at }: FormationEventOf<'membership-checked'>): FormationTransition =>
    transitionTo(
      state,
      { do: 'reset-failure-log' },
      pause(at - state.voterSince < newMemberMs ? delays.newMember : delays.member),
    ),
  'pause-elapsed': (state: VoterState): FormationTransition =>
    transitionTo(state, run({ do: 'check-membership', voterSince: state.voterSince })),
  'failed': (state: VoterState, { error }: FormationEventOf<'failed'>): FormationTransition =>
    transitionTo(state, { do: 'log-failure', phase: 'member', error }, pause(delays.failure)),
}

const serving: FormationPhaseHandlers<'serving'> = {
  ...voterHandlers,
  'membership-lost': (_, { reason }) => rejoinFromScratch(reason, { isStartPending: false }),
  'leave': state => transitionTo({ ...state, phase: 'leaving-raft' }, run({ do: 'leave-raft' })),
  'close': closeAfterJob,
}

const leavingRaft: FormationPhaseHandlers<'leaving-raft'> = {
  ...voterHandlers,
  // Losing membership is expected here. Wait for the outcome of `leave-raft` before acting on it.
  'membership-lost': state => transitionTo(state, pause(delays.failure)),
  'left-raft': (_, { isRemoved }) => {
    if (!isRemoved) return leave()
    const { state, actions } = leave()
    return transitionTo(state, { do: 'update-record', change: { cluster: undefined, removed: true } }, ...actions)
  },
  'failed': (state, event) =>
    event.job === 'leave-raft'
      ? transitionTo({ ...state, phase: 'serving' }, completeCall('leave', event.error))
      : voterHandlers.failed(state, event),
  'close': closeAfterJob,
}

type LeavingState = StateOf<'leaving'>

/** Starts the leave sequence once no job is running. */
const startLeaving = (
  when: Extract<FormationJob, { readonly do: 'release-membership' }>['when'],
): FormationTransition =>
  transitionTo({ phase: 'leaving', stage: 'releasing-membership' }, run({ do: 'release-membership', when }))

/** Handles the end of the job that was running when the leave was requested. */
function onJobDoneWhileLeaving(state: LeavingState, event: JobOutcome): FormationTransition {
  if (state.stage !== 'awaiting-job') return transitionTo(state)
  // The server may have just become a voter. It must then leave Raft properly, or the others would still count it
  // toward the quorum.
  const { state: next, actions } = startLeaving(event.type === 'joined' ? 'always' : 'if-joining')
  return transitionTo(
    next,
    event.type === 'failed' ? completeCall('start', event.error) : completeCall('start'),
    ...actions,
  )
}

const leaving: FormationPhaseHandlers<'leaving'> = {
  ...onAnyOutcome(onJobDoneWhileLeaving),
  'membership-retained': () =>
    transitionTo(
      { phase: 'left' },
      { do: 'log', level: 'info', message: 'this server is still a voter, so it retains its data for the next start' },
      completeCall('leave'),
    ),
  'membership-released': () =>
    transitionTo({ phase: 'leaving', stage: 'announcing-leave' }, run({ do: 'announce-leave' })),
  'leave-announced': () => transitionTo({ phase: 'leaving', stage: 'discarding-data' }, run({ do: 'discard-data' })),
  'data-discarded': (state, event) =>
    state.stage === 'awaiting-job'
      ? onJobDoneWhileLeaving(state, event)
      : transitionTo(
          { phase: 'left' },
          {
            do: 'update-record',
            change: { left: true, cluster: undefined, peerUrl: undefined, joining: undefined, bootstrap: {} },
          },
          { do: 'log', level: 'info', message: 'left the cluster' },
          completeCall('leave'),
        ),
  // The server has left even if a part of the leave sequence failed.
  'failed': (state, event) =>
    state.stage === 'awaiting-job'
      ? onJobDoneWhileLeaving(state, event)
      : transitionTo({ phase: 'left' }, completeCall('leave', event.error)),
  'close': state => (state.stage === 'awaiting-job' ? closeAfterJob(state) : closeNow(state)),
}

const left: FormationPhaseHandlers<'left'> = {
  leave: state => transitionTo(state, completeCall('leave')),
  close: closeNow,
}

const halted: FormationPhaseHandlers<'halted'> = {
  leave: () => {
    const { state, actions } = startLeaving('if-joining')
    return transitionTo(state, { do: 'abort-job-and-rpcs' }, ...actions)
  },
  close: closeNow,
}

type ClosingState = StateOf<'closing'>

/** Handles the end of the running job, which may have started etcd again. */
function onJobDoneWhileClosing(state: ClosingState, event: JobOutcome): FormationTransition {
  if (state.awaits === 'etcd') return transitionTo(state)
  return transitionTo(
    { ...state, awaits: 'etcd' },
    event.type === 'failed' ? completeCall('start', event.error) : completeCall('start'),
    run({ do: 'stop-etcd' }),
  )
}

const closing: FormationPhaseHandlers<'closing'> = {
  ...onAnyOutcome(onJobDoneWhileClosing),
  'data-discarded': onJobDoneWhileClosing,
  'etcd-stopped': ({ previous }) => transitionTo({ phase: 'closed', previous }, completeCall('close')),
  'failed': (state, event) => {
    if (event.job === 'leave-raft') return transitionTo(state)
    return event.job === 'stop-etcd'
      ? transitionTo({ phase: 'closed', previous: state.previous }, completeCall('close', event.error))
      : onJobDoneWhileClosing(state, event)
  },
  'leave': state => transitionTo(state, completeCall('leave', stoppingError())),
}

const closed: FormationPhaseHandlers<'closed'> = {
  leave: state => transitionTo(state, completeCall('leave', stoppingError())),
  close: state => transitionTo(state, completeCall('close')),
}

const table: { readonly [Name in FormationPhase]: FormationPhaseHandlers<Name> } = {
  starting,
  recovering,
  'announcing-address': announcingAddress,
  resuming,
  searching,
  bootstrapping,
  joining,
  'awaiting-promotion': awaitingPromotion,
  'discarding-data': discardingData,
  serving,
  'leaving-raft': leavingRaft,
  leaving,
  left,
  halted,
  closing,
  closed,
}

export const initialTransition: FormationTransition = transitionTo({ phase: 'starting' }, run({ do: 'read-disk' }))

/**
 * The pure transition function: returns the next state and the actions to run. In every phase except `left`, `halted`
 * and `closed`, one job is running and its outcome starts the next. In `leaving-raft`, the `leave-raft` job runs
 * alongside it.
 */
export function next(state: FormationPhaseState, event: FormationEvent): FormationTransition {
  // The compiler cannot relate the row of the phase to the type of the event.
  const row = table[state.phase] as Partial<
    Record<FormationEvent['type'], (state: FormationPhaseState, event: FormationEvent) => FormationTransition>
  >
  return row[event.type]?.(state, event) ?? transitionTo(state)
}
