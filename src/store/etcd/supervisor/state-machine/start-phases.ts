import type { FoundEtcd } from '../etcd-processes.js'
import type { EtcdStart } from '../types.js'
import { causeOfExit } from './causes.js'
import type { ChildState } from './phases.js'
import { backOff, pollIntervalMs } from './timing.js'
import {
  probe,
  stopProcess,
  stopFound,
  failStart,
  moveTo,
  stay,
  toStopped,
  type PhaseHandlers,
  type StateIn,
  type ChildTransition,
} from './transition.js'

/*
 * Event handlers of the state machine that supervises the etcd child process, one table per phase (see `phases.ts`).
 * These cover a requested start, from no process to an etcd that responds to peers or clients. `found` lists etcd
 * processes that a previous agent left running: a single one may be adopted (taken over); otherwise they are stopped.
 */

export const stopped: PhaseHandlers<'stopped'> = {
  start: (current, { start }) => moveTo(current, { kind: 'opening', start }, { do: 'open' }),
  stop: current => stay(current, { do: 'resolve-stop' }),
}

export const opening: PhaseHandlers<'opening'> = {
  opened: (current, { found }) => {
    const { start } = current.phase
    const [only] = found
    if (only === undefined || found.length > 1 || start.how !== 'restart')
      return stopFoundThenLaunch(current, start, found)
    return moveTo(current, { kind: 'adopting', start, found: only }, { do: 'adopt', found: only })
  },
  failed: (current, { error }) => failStart(current, { why: 'error', error }),
  stop: current => cancel(current, []),
}

export const adopting: PhaseHandlers<'adopting'> = {
  'adopted': current => {
    const { pid, started } = current.phase.found
    const child = { pid, started, isAdopted: true }
    return probe(current, { kind: 'booting', child }, { about: 'booting', child }, { do: 'await-exit', child })
  },
  'not-adopted': current => stopFoundThenLaunch(current, current.phase.start, [current.phase.found]),
  'failed': (current, { error }) => failStart(current, { why: 'error', error }),
  'stop': current => cancel(current, [current.phase.found]),
}

export const announcing: PhaseHandlers<'announcing'> = {
  announced: current => {
    const { start, found } = current.phase
    const [first, ...others] = found
    if (first === undefined) return stopFoundThenLaunch(current, start, [])
    const { state, actions } = stopFound(current, first, 'starting', { do: 'continue-start', start, found: others })
    return { state, actions: [{ do: 'report', report: { what: 'replaced', pid: first.pid } }, ...actions] }
  },
  stop: current => cancel(current, current.phase.found),
}

export const launching: PhaseHandlers<'launching'> = {
  launched: (current, { child }) => probe(current, { kind: 'booting', child }, { about: 'booting', child }),
  failed: (current, { error }) => failStart(current, { why: 'error', error }),
  stop: current => cancel(current, []),
}

export const booting: PhaseHandlers<'booting'> = {
  'boot-probed': (current, { probeId, isUp, at }) => {
    if (probeId !== current.lastProbeId) return stay(current)
    const { child } = current.phase
    if (!isUp) return stay(current, { do: 'start-timer', ms: pollIntervalMs.starting })
    return probe(
      current,
      { kind: 'up', child, hasServed: false, since: at, backOffMs: backOff.firstMs },
      { about: 'serving' },
      { do: 'settle-start', failure: undefined },
    )
  },
  'boot-probe-failed': (current, { probeId, error }) =>
    probeId === current.lastProbeId
      ? stopProcess(current, current.phase.child, 'starting', { do: 'fail-start', error })
      : stay(current),
  'timer': current => probe(current, current.phase, { about: 'booting', child: current.phase.child }),
  'exited': (current, exit) => {
    const { cause, state } = causeOfExit(current, exit)
    return failStart(state, { why: 'exited', cause })
  },
  'stop': current => stopProcess(current, current.phase.child, 'starting', { do: 'stop', isStarting: true, found: [] }),
}

/** A stop was requested during an action; any process that the action finds or starts is stopped. */
export const cancelling: PhaseHandlers<'cancelling'> = {
  'opened': (current, { found }) => finishCancel(current, found),
  'adopted': current => finishCancel(current, current.phase.found),
  'not-adopted': current => finishCancel(current, current.phase.found),
  'announced': current => finishCancel(current, current.phase.found),
  'launched': (current, { child }) =>
    stopProcess(current, child, current.phase.reportedState, {
      do: 'stop',
      isStarting: current.phase.isStarting,
      found: [],
    }),
  'failed': current => finishCancel(current, current.phase.found),
}

/** Stops the etcd processes found, one at a time, then starts a new one. */
export function stopFoundThenLaunch(
  current: ChildState,
  start: EtcdStart,
  found: readonly FoundEtcd[],
): ChildTransition {
  const [first] = found
  return first === undefined
    ? moveTo(current, { kind: 'launching', start }, { do: 'cancel-timer' }, { do: 'launch', start })
    : moveTo(current, { kind: 'announcing', start, found }, { do: 'cancel-timer' }, { do: 'announce', found: first })
}

/** Cancels the start once the action in progress has finished. */
const cancel = (current: ChildState, found: readonly FoundEtcd[]): ChildTransition =>
  moveTo(current, { kind: 'cancelling', reportedState: 'starting', isStarting: true, found })

function finishCancel(current: StateIn<'cancelling'>, found: readonly FoundEtcd[]): ChildTransition {
  const { reportedState, isStarting } = current.phase
  const [first, ...others] = found
  return first === undefined
    ? toStopped(current, isStarting ? { why: 'stopped' } : undefined)
    : stopFound(current, first, reportedState, { do: 'stop', isStarting, found: others })
}
