import type { Outcome } from '../state-machine/event.js'
import type { StateOf } from '../state-machine/state.js'
import { settleCall, go, run, stopping, onAnyOutcome, type Row, type Transition } from './transition.js'

type Closing = StateOf<'closing'>

/** Handles the end of the running job, which may have started etcd again. */
function ended(state: Closing, event: Outcome): Transition {
  if (state.awaits === 'etcd') return go(state)
  return go(
    { ...state, awaits: 'etcd' },
    event.type === 'failed' ? settleCall('start', event.error) : settleCall('start'),
    run({ do: 'stop-etcd' }),
  )
}

export const closing: Row<'closing'> = {
  ...onAnyOutcome(ended),
  'cleared': ended,
  'etcd-stopped': ({ was }) => go({ phase: 'closed', was }, settleCall('close')),
  'failed': (state, event) => {
    if (event.job === 'depart') return go(state)
    return event.job === 'stop-etcd'
      ? go({ phase: 'closed', was: state.was }, settleCall('close', event.error))
      : ended(state, event)
  },
  'leave': state => go(state, settleCall('leave', stopping())),
}
