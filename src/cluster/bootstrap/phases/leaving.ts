import type { Job } from '../state-machine/action.js'
import type { Outcome } from '../state-machine/event.js'
import type { StateOf } from '../state-machine/state.js'
import { settleCall, closeAfterJob, closeNow, go, run, onAnyOutcome, type Row, type Transition } from './transition.js'

type Leaving = StateOf<'leaving'>

/** Starts the leave sequence once no job is running. */
export const beginLeaving = (when: Extract<Job, { readonly do: 'give-back' }>['when']): Transition =>
  go({ phase: 'leaving', step: 'giving-back' }, run({ do: 'give-back', when }))

/** Handles the end of the job that was running when the leave was requested. */
function ended(state: Leaving, event: Outcome): Transition {
  if (state.step !== 'ending') return go(state)
  // The server may have just become a voter. It must then leave Raft properly, or the others would still count it
  // toward the quorum.
  const { state: next, actions } = beginLeaving(event.type === 'entered' ? 'always' : 'entering')
  return go(next, event.type === 'failed' ? settleCall('start', event.error) : settleCall('start'), ...actions)
}

export const leaving: Row<'leaving'> = {
  ...onAnyOutcome(ended),
  'place-given-back': () => go({ phase: 'leaving', step: 'saying-farewell' }, run({ do: 'say-farewell' })),
  'farewell-said': () => go({ phase: 'leaving', step: 'clearing' }, run({ do: 'clear' })),
  'cleared': (state, event) =>
    state.step === 'ending'
      ? ended(state, event)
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
    state.step === 'ending' ? ended(state, event) : go({ phase: 'left' }, settleCall('leave', event.error)),
  'close': state => (state.step === 'ending' ? closeAfterJob(state) : closeNow(state)),
}
