import type { Event, EventOf, Outcome } from './event.js'
import {
  go,
  run,
  settleCall,
  closeAfterJob,
  halt,
  leave,
  search,
  serve,
  rejoinFromScratch,
  delays,
  pause,
  searchAgain,
  closeNow,
  onAnyOutcome,
  stopping,
  type Row,
  type Transition,
} from './transition.js'
import type { Phase, State, StateOf } from './state.js'
import type { Step, Job } from './action.js'

/**
 * Depends on the persisted state: a member resumes, an elected bootstrap server bootstraps, and any other server
 * searches for a cluster.
 */
const starting: Row<'starting'> = {
  'disk-read': (_, { disk: { hasData, listed, cluster, decided, moved } }) => {
    // The data of an interrupted bootstrap may be an incomplete import, which must not be recovered.
    if (!hasData || (decided && cluster === undefined)) {
      const useless: readonly Step[] =
        listed === undefined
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
      const lost: readonly Step[] =
        cluster === undefined ? [] : [{ do: 'record', change: { cluster: undefined, removed: true, founding: {} } }]
      return go({ phase: 'searching' }, ...useless, ...lost, settleCall('start'), search)
    }
    if (listed !== undefined) return go({ phase: 'recovering', position: undefined }, run({ do: 'recover', listed }))
    if (moved) return go({ phase: 'moving', cluster }, run({ do: 'announce-address' }))
    return go({ phase: 'resuming', cluster }, { do: 'tell-addresses' }, run({ do: 'resume' }))
  },
  'failed': halt,
  leave,
  'close': closeAfterJob,
}

const recovering: Row<'recovering'> = {
  'position-known': (state, { position }) => go({ ...state, position }),
  'recovered': (_, event) => {
    // Delete the file before the first write is accepted, so that no later start repeats the recovery.
    const { state, actions } = serve(event, settleCall('start'))
    return go(state, { do: 'delete-recovery-file' }, ...actions)
  },
  'superseded': () =>
    rejoinFromScratch('another server performed the recovery from raft/peers.json', { atStart: true, recovered: true }),
  'failed': halt,
  leave,
  'close': closeAfterJob,
}

const moving: Row<'moving'> = {
  'address-announced': ({ cluster }) =>
    go({ phase: 'resuming', cluster }, { do: 'tell-addresses' }, run({ do: 'resume' })),
  'failed': halt,
  leave,
  'close': closeAfterJob,
}

const resuming: Row<'resuming'> = {
  resumed: ({ cluster }, { at }) =>
    cluster === undefined
      ? go({ phase: 'awaiting-vote' }, settleCall('start'), run({ do: 'await-vote' }))
      : serve({ cluster, at }, settleCall('start')),
  unusable: (_, { reason }) => rejoinFromScratch(reason, { atStart: true }),
  failed: halt,
  leave,
  close: closeAfterJob,
}

const searching: Row<'searching'> = {
  'nothing-found': state => go(state, pause(delays.search)),
  'paused': state => go(state, search),
  'may-found': () => go({ phase: 'founding' }, run({ do: 'found' })),
  'cluster-found': (_, { through, token }) => go({ phase: 'entering', token }, run({ do: 'enter', through, token })),
  'failed': searchAgain,
  leave,
  'close': closeAfterJob,
}

const founding: Row<'founding'> = {
  founded: (_, event) => serve(event),
  // Search again. The record marks this server as the bootstrap server, so the search leads back here. No other server
  // can bootstrap while it holds their votes.
  failed: searchAgain,
  leave,
  close: closeAfterJob,
}

const entering: Row<'entering'> = {
  'entered': (_, event) => serve(event),
  'not-entered': () => go({ phase: 'searching' }, pause(delays.search)),
  'failed': searchAgain,
  leave,
  'close': closeAfterJob,
}

const awaitingVote: Row<'awaiting-vote'> = {
  'entered': (_, event) => serve(event),
  'not-entered': state => go(state, run({ do: 'await-vote' })),
  'unusable': (_, { reason }) => rejoinFromScratch(reason, { atStart: false }),
  'failed': searchAgain,
  leave,
  'close': closeAfterJob,
}

const clearing: Row<'clearing'> = {
  cleared: ({ atStart, recovered }) => {
    const followed: readonly Step[] = recovered ? [{ do: 'delete-recovery-file' }] : []
    return go({ phase: 'searching' }, ...followed, ...(atStart ? [settleCall('start')] : []), search)
  },
  failed: (state, event) => (state.atStart ? halt(state, event) : searchAgain(state, event)),
  leave,
  close: closeAfterJob,
}

/** How long a new member handshakes more often, so that servers joining in quick succession soon know each other. */
const newMemberMs = 15_000

type Member = StateOf<'serving' | 'departing'>

/** Transitions that apply while the server is a voter, including while it is departing. */
const membership = {
  tended: (state: Member, { at }: EventOf<'tended'>): Transition =>
    go(state, { do: 'forget-failures' }, pause(at - state.since < newMemberMs ? delays.young : delays.member)),
  paused: (state: Member): Transition => go(state, run({ do: 'tend', since: state.since })),
  failed: (state: Member, { error }: EventOf<'failed'>): Transition =>
    go(state, { do: 'log-failure', phase: 'member', error }, pause(delays.failure)),
}

const serving: Row<'serving'> = {
  ...membership,
  unusable: (_, { reason }) => rejoinFromScratch(reason, { atStart: false }),
  leave: state => go({ ...state, phase: 'departing' }, run({ do: 'depart' })),
  close: closeAfterJob,
}

const departing: Row<'departing'> = {
  ...membership,
  // Losing membership is expected here. Wait for the outcome of `depart` before acting on it.
  unusable: state => go(state, pause(delays.failure)),
  departed: leave,
  failed: (state, event) =>
    event.job === 'depart'
      ? go({ ...state, phase: 'serving' }, settleCall('leave', event.error))
      : membership.failed(state, event),
  close: closeAfterJob,
}

type Leaving = StateOf<'leaving'>

/** Starts the leave sequence once no job is running. */
const beginLeaving = (when: Extract<Job, { readonly do: 'give-back' }>['when']): Transition =>
  go({ phase: 'leaving', step: 'giving-back' }, run({ do: 'give-back', when }))

/** Handles the end of the job that was running when the leave was requested. */
function jobEndedWhileLeaving(state: Leaving, event: Outcome): Transition {
  if (state.step !== 'ending') return go(state)
  // The server may have just become a voter. It must then leave Raft properly, or the others would still count it
  // toward the quorum.
  const { state: next, actions } = beginLeaving(event.type === 'entered' ? 'always' : 'entering')
  return go(next, event.type === 'failed' ? settleCall('start', event.error) : settleCall('start'), ...actions)
}

const leaving: Row<'leaving'> = {
  ...onAnyOutcome(jobEndedWhileLeaving),
  'place-given-back': () => go({ phase: 'leaving', step: 'saying-farewell' }, run({ do: 'say-farewell' })),
  'farewell-said': () => go({ phase: 'leaving', step: 'clearing' }, run({ do: 'clear' })),
  'cleared': (state, event) =>
    state.step === 'ending'
      ? jobEndedWhileLeaving(state, event)
      : go(
          { phase: 'left' },
          {
            do: 'record',
            change: {
              left: true,
              cluster: undefined,
              peerUrl: undefined,
              entering: undefined,
              removed: undefined,
              founding: {},
            },
          },
          { do: 'log', level: 'info', message: 'left the cluster' },
          settleCall('leave'),
        ),
  // The server has left even if a step of leaving failed.
  'failed': (state, event) =>
    state.step === 'ending'
      ? jobEndedWhileLeaving(state, event)
      : go({ phase: 'left' }, settleCall('leave', event.error)),
  'close': state => (state.step === 'ending' ? closeAfterJob(state) : closeNow(state)),
}

const left: Row<'left'> = {
  leave: state => go(state, settleCall('leave')),
  close: closeNow,
}

const halted: Row<'halted'> = {
  leave: () => {
    const { state, actions } = beginLeaving('entering')
    return go(state, { do: 'abort' }, ...actions)
  },
  close: closeNow,
}

type Closing = StateOf<'closing'>

/** Handles the end of the running job, which may have started etcd again. */
function jobEndedWhileClosing(state: Closing, event: Outcome): Transition {
  if (state.awaits === 'etcd') return go(state)
  return go(
    { ...state, awaits: 'etcd' },
    event.type === 'failed' ? settleCall('start', event.error) : settleCall('start'),
    run({ do: 'stop-etcd' }),
  )
}

const closing: Row<'closing'> = {
  ...onAnyOutcome(jobEndedWhileClosing),
  'cleared': jobEndedWhileClosing,
  'etcd-stopped': ({ was }) => go({ phase: 'closed', was }, settleCall('close')),
  'failed': (state, event) => {
    if (event.job === 'depart') return go(state)
    return event.job === 'stop-etcd'
      ? go({ phase: 'closed', was: state.was }, settleCall('close', event.error))
      : jobEndedWhileClosing(state, event)
  },
  'leave': state => go(state, settleCall('leave', stopping())),
}

const closed: Row<'closed'> = {
  leave: state => go(state, settleCall('leave', stopping())),
  close: state => go(state, settleCall('close')),
}

const table: { readonly [Name in Phase]: Row<Name> } = {
  starting,
  recovering,
  moving,
  resuming,
  searching,
  founding,
  entering,
  'awaiting-vote': awaitingVote,
  clearing,
  serving,
  departing,
  leaving,
  left,
  halted,
  closing,
  closed,
}

export const initialTransition: Transition = go({ phase: 'starting' }, run({ do: 'read-disk' }))

/**
 * The pure transition function: returns the next state and the actions to run. In every phase except `left`, `halted`
 * and `closed`, one job is running and its outcome starts the next. In `departing`, the `depart` job runs alongside it.
 */
export function next(state: State, event: Event): Transition {
  // The compiler cannot relate the row of the phase to the type of the event.
  const row = table[state.phase] as Partial<Record<Event['type'], (state: State, event: Event) => Transition>>
  return row[event.type]?.(state, event) ?? go(state)
}
