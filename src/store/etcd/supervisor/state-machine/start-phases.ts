import { errorCode } from '../../../../lib/errors.js'
import { isDiskFailure } from '../../../../lib/fs/failed-writes.js'
import type { FoundEtcd } from '../etcd-processes.js'
import { unreadableCause } from '../logs/exit-cause.js'
import type { EtcdStart } from '../types.js'
import type { LifecycleReport } from './actions.js'
import { causeOfExit } from './causes.js'
import type { SupervisorState } from './phases.js'
import { backOff, diskRetryMs, pollIntervalMs } from './timing.js'
import {
  probe,
  stopProcess,
  stopLeftoverEtcd,
  failStart,
  moveTo,
  stay,
  toStopped,
  type PhaseHandlers,
  type StateIn,
  type SupervisorTransition,
} from './transition.js'

/*
 * One table of event handlers for each phase of a requested start, from no process to an etcd that responds to peers or
 * clients. If a single process is in `found`, it may be adopted; otherwise they are stopped.
 */

export const stopped: PhaseHandlers<'stopped'> = {
  start: (current, { start }) => moveTo(current, { kind: 'locking', start }, { do: 'lock-directory' }),
  stop: current => stay(current, { do: 'resolve-stop-calls' }),
}

export const locking: PhaseHandlers<'locking'> = {
  'directory-locked': (current, { found }) => {
    const { start } = current.phase
    const [only] = found
    if (only === undefined || found.length > 1 || start.how !== 'restart')
      return stopLeftoversThenLaunch(current, start, found)
    return moveTo(current, { kind: 'adopting', start, found: only }, { do: 'adopt', found: only })
  },
  'action-failed': (current, { error }) =>
    current.phase.start.how === 'restart' && isDiskFailure(error)
      ? awaitDisk(current, { what: 'relaunch-failed', error })
      : failStart(current, { why: 'error', error }),
  'stop': current => cancel(current, []),
}

export const adopting: PhaseHandlers<'adopting'> = {
  'adopted': current => {
    const { pid, started } = current.phase.found
    const child = { pid, started, isFromPreviousAgent: true }
    return probe(
      current,
      { kind: 'booting', child, isRestart: true },
      { about: 'booting', child },
      { do: 'await-exit', child },
    )
  },
  'not-adopted': current => stopLeftoversThenLaunch(current, current.phase.start, [current.phase.found]),
  'action-failed': (current, { error }) => failStart(current, { why: 'error', error }),
  'stop': current => cancel(current, [current.phase.found]),
}

export const updatingPeerUrl: PhaseHandlers<'updating-peer-url'> = {
  'peer-url-update-finished': current => {
    const { start, found } = current.phase
    const [first, ...others] = found
    if (first === undefined) return stopLeftoversThenLaunch(current, start, [])
    const { state, actions } = stopLeftoverEtcd(current, first, 'starting', {
      do: 'continue-start',
      start,
      found: others,
    })
    return { state, actions: [{ do: 'report', report: { what: 'stopping-leftover', pid: first.pid } }, ...actions] }
  },
  'stop': current => cancel(current, current.phase.found),
}

export const launching: PhaseHandlers<'launching'> = {
  'launched': (current, { child }) => {
    const isRestart = current.phase.start.how === 'restart'
    return probe(current, { kind: 'booting', child, isRestart }, { about: 'booting', child })
  },
  'action-failed': (current, { error }) => {
    const isRestart = current.phase.start.how === 'restart'
    if (isRestart && isDiskFailure(error)) return awaitDisk(current, { what: 'relaunch-failed', error })
    if (!isRestart || errorCode(error) !== 'ETCD_VERSION') return failStart(current, { why: 'error', error })
    // The agent must keep running: servers that are upgraded together learn each other's versions from their agents.
    return moveTo(
      current,
      { kind: 'backing-off', reportedState: 'restarting', backOffMs: backOff.firstMs },
      { do: 'report', report: { what: 'relaunch-failed', error } },
      { do: 'start-timer', ms: backOff.maxMs },
      { do: 'finish-start-call', failure: undefined },
    )
  },
  'stop': current => cancel(current, []),
}

export const booting: PhaseHandlers<'booting'> = {
  'boot-probed': (current, { isUp, at }) => {
    const { child } = current.phase
    if (!isUp) return stay(current, { do: 'start-timer', ms: pollIntervalMs.starting })
    return probe(
      current,
      { kind: 'up', child, hasServed: false, since: at, backOffMs: backOff.firstMs },
      { about: 'serving' },
      { do: 'finish-start-call', failure: undefined },
    )
  },
  'boot-probe-failed': (current, { error }) =>
    stopProcess(current, current.phase.child, 'starting', { do: 'fail-start', error }),
  'timer': current => probe(current, current.phase, { about: 'booting', child: current.phase.child }),
  'exited': (current, exit) => {
    const { cause, state } = causeOfExit(current, exit)
    const { isRestart } = current.phase
    // The start stays pending, so that it fails if the second attempt confirms damage.
    if (isRestart && cause === unreadableCause) return stopLeftoversThenLaunch(state, { how: 'restart' }, [])
    if (isRestart && cause.machineFailure !== undefined)
      return awaitDisk(state, { what: 'crashed', cause, lines: exit.lines, delayMs: diskRetryMs })
    return failStart(state, { why: 'exited', cause })
  },
  'stop': current =>
    stopProcess(current, current.phase.child, 'starting', { do: 'stop', isStartPending: true, found: [] }),
}

export const awaitingDisk: PhaseHandlers<'awaiting-disk'> = {
  timer: current => moveTo(current, { kind: 'locking', start: { how: 'restart' } }, { do: 'lock-directory' }),
  stop: current => toStopped(current),
}

/** Lets the agent run without its etcd, as it does when the disk or another resource fails later. */
const awaitDisk = (current: SupervisorState, report: LifecycleReport): SupervisorTransition =>
  moveTo(
    current,
    { kind: 'awaiting-disk' },
    { do: 'report', report },
    { do: 'start-timer', ms: diskRetryMs },
    { do: 'finish-start-call', failure: undefined },
  )

/** A stop was requested during an action; any process that the action finds or starts is stopped. */
export const cancelling: PhaseHandlers<'cancelling'> = {
  'directory-locked': (current, { found }) => finishCancel(current, found),
  'adopted': current => finishCancel(current, current.phase.found),
  'not-adopted': current => finishCancel(current, current.phase.found),
  'peer-url-update-finished': current => finishCancel(current, current.phase.found),
  'launched': (current, { child }) =>
    stopProcess(current, child, current.phase.reportedState, {
      do: 'stop',
      isStartPending: current.phase.isStartPending,
      found: [],
    }),
  'action-failed': current => finishCancel(current, current.phase.found),
}

/**
 * Stops the etcd processes found, one at a time, then starts a new one. This server's address may have changed, so each
 * is first used to store the new peer URL in the cluster, which can still reach it under the old one.
 */
export function stopLeftoversThenLaunch(
  current: SupervisorState,
  start: EtcdStart,
  found: readonly FoundEtcd[],
): SupervisorTransition {
  const [first] = found
  return first === undefined
    ? moveTo(current, { kind: 'launching', start }, { do: 'cancel-timer' }, { do: 'launch', start })
    : moveTo(
        current,
        { kind: 'updating-peer-url', start, found },
        { do: 'cancel-timer' },
        { do: 'update-peer-url', found: first },
      )
}

/** Cancels the start once the action in progress has finished. */
const cancel = (current: SupervisorState, found: readonly FoundEtcd[]): SupervisorTransition =>
  moveTo(current, { kind: 'cancelling', reportedState: 'starting', isStartPending: true, found })

function finishCancel(current: StateIn<'cancelling'>, found: readonly FoundEtcd[]): SupervisorTransition {
  const { reportedState, isStartPending } = current.phase
  const [first, ...others] = found
  return first === undefined
    ? toStopped(current, isStartPending ? { why: 'stopped' } : undefined)
    : stopLeftoverEtcd(current, first, reportedState, { do: 'stop', isStartPending, found: others })
}
