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
 * Event handlers for the `terminating` phase: etcd was sent SIGTERM, and gets SIGKILL when the timer fires. The phase's
 * `afterExit` specifies what follows, and its `found` lists further etcd processes to stop, which a previous agent left
 * running.
 */
export const terminating: PhaseHandlers<'terminating'> = {
  timer: current => stay(current, { do: 'signal', child: current.phase.child, signal: 'SIGKILL' }),
  exited: (current, exit) => continueAfterExit(current, exit),
  stop: current => {
    const { afterExit } = current.phase
    const isStartPending =
      afterExit.do === 'continue-start'
      || afterExit.do === 'fail-start'
      || (afterExit.do === 'stop' && afterExit.isStartPending)
    const found = afterExit.do === 'continue-start' || afterExit.do === 'stop' ? afterExit.found : []
    return moveTo(current, { ...current.phase, afterExit: { do: 'stop', isStartPending, found } })
  },
}

function continueAfterExit(current: StateIn<'terminating'>, exit: SupervisorEventOf<'exited'>): SupervisorTransition {
  const { afterExit, reportedState } = current.phase
  switch (afterExit.do) {
    case 'handle-exit':
      return handleExit(current, exit, afterExit)
    case 'relaunch':
      return relaunchAfterChange(current, exit, afterExit)
    case 'continue-start':
      return stopLeftoversThenLaunch(current, afterExit.start, afterExit.found)
    case 'fail-start':
      return failStart(current, { why: 'error', error: afterExit.error })
    case 'stop': {
      const [next, ...others] = afterExit.found
      if (next !== undefined) return stopLeftoverEtcd(current, next, reportedState, { ...afterExit, found: others })
      if (!afterExit.isStartPending) return toStopped(current)
      const { cause, state } = causeOfExit(current, exit)
      return toStopped(state, { why: 'exited', cause })
    }
  }
}
