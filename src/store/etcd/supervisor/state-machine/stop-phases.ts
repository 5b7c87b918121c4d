import { causeOfExit } from './causes.js'
import type { SupervisorEventOf } from './events.js'
import { stopLeftoversThenLaunch } from './start-phases.js'
import {
  stopLeftoverEtcd,
  failStart,
  moveTo,
  stay,
  toStopped,
  type PhaseHandlers,
  type StateIn,
  type SupervisorTransition,
} from './transition.js'
import { handleExit, relaunchAfterChange } from './up-phases.js'

/**
 * Event handlers for the `terminating` phase of the state machine that supervises the etcd child process: etcd was sent
 * SIGTERM, and gets SIGKILL when the timer fires. The phase's `afterExit` specifies what follows, and its `found` lists
 * further etcd processes to stop, which a previous agent left running.
 */
export const terminating: PhaseHandlers<'terminating'> = {
  timer: current => stay(current, { do: 'signal', child: current.phase.child, signal: 'SIGKILL' }),
  exited: (current, exit) => afterExit(current, exit),
  stop: current => {
    const { then } = current.phase
    const isStarting =
      then.do === 'continue-start' || then.do === 'fail-start' || (then.do === 'stop' && then.isStarting)
    const found = then.do === 'continue-start' || then.do === 'stop' ? then.found : []
    return moveTo(current, { ...current.phase, then: { do: 'stop', isStarting, found } })
  },
}

function afterExit(current: StateIn<'terminating'>, exit: SupervisorEventOf<'exited'>): SupervisorTransition {
  const { then, reportedState } = current.phase
  switch (then.do) {
    case 'handle-exit':
      return handleExit(current, exit, then)
    case 'relaunch':
      return relaunchAfterChange(current, exit, then)
    case 'continue-start':
      return stopLeftoversThenLaunch(current, then.start, then.found)
    case 'fail-start':
      return failStart(current, { why: 'error', error: then.error })
    case 'stop': {
      const [next, ...others] = then.found
      if (next !== undefined) return stopLeftoverEtcd(current, next, reportedState, { ...then, found: others })
      if (!then.isStarting) return toStopped(current)
      const { cause, state } = causeOfExit(current, exit)
      return toStopped(state, { why: 'exited', cause })
    }
  }
}
