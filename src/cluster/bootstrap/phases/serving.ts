import type { StateOf } from '../state-machine/state.js'
import type { EventOf } from '../state-machine/event.js'
import { closeAfterJob, delays, go, pause, run, rejoinFromScratch, type Row, type Transition } from './transition.js'

/** How long a new member handshakes more often, so that servers joining in quick succession soon know each other. */
const newMemberMs = 15_000

type Member = StateOf<'serving' | 'departing'>

/** Transitions that apply while the server is a voter, including while it is departing. */
export const membership = {
  tended: (state: Member, { at }: EventOf<'tended'>): Transition =>
    go(state, { do: 'forget-failures' }, pause(at - state.since < newMemberMs ? delays.young : delays.member)),
  paused: (state: Member): Transition => go(state, run({ do: 'tend', since: state.since })),
  failed: (state: Member, { error }: EventOf<'failed'>): Transition =>
    go(state, { do: 'log-failure', phase: 'member', error }, pause(delays.failure)),
}

export const serving: Row<'serving'> = {
  ...membership,
  unusable: (_, { reason }) => rejoinFromScratch(reason, { atStart: false }),
  leave: state => go({ ...state, phase: 'departing' }, run({ do: 'depart' })),
  close: closeAfterJob,
}
