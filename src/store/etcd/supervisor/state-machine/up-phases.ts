import type { SupervisorAction } from './actions.js'
import { causeOfExit } from './causes.js'
import type { SupervisorEventOf } from './events.js'
import { publicState, type SupervisorState } from './phases.js'
import { probeTimeoutMs, backOff, pollIntervalMs } from './timing.js'
import {
  probe,
  stopProcess,
  moveTo,
  stay,
  toStopped,
  type PhaseHandlers,
  type StateIn,
  type SupervisorTransition,
} from './transition.js'

/*
 * One table of event handlers for each phase of a started etcd: polling it with probes, handling its exit and
 * restarting it.
 */

export const up: PhaseHandlers<'up'> = {
  'clients-probed': (current, { servesClients }) => {
    const { phase } = current
    if (servesClients) return probe(current, { ...phase, hasServed: true }, { about: 'client-api-members' })
    // Without a quorum only the peer port lists the members.
    return phase.hasServed
      ? schedulePoll(current, pollIntervalMs.starting)
      : probe(current, phase, { about: 'peer-port-members' })
  },
  'client-api-members-read': (current, { areAddressesCurrent }) =>
    schedulePoll(current, areAddressesCurrent ? pollIntervalMs.settled : pollIntervalMs.settling),
  'peer-port-members-read': (current, { needsProxy }) =>
    needsProxy ? restartWithChanges(current) : schedulePoll(current, pollIntervalMs.starting),
  'timer': current => probe(current, current.phase, { about: 'serving' }),
  'proxy-needed': current => (current.phase.hasServed ? stay(current) : restartWithChanges(current)),
  // etcd serves clients once it has applied its own announcement (`publish` in `etcdserver/server.go`). If that arrives
  // inside a snapshot, etcd does not notice, and repeats it only after about 7 s. A restart is faster.
  'snapshot-applied': current => (current.phase.hasServed ? stay(current) : restartWithChanges(current)),
  'peer-tls-changed': restartWithChanges,
  'directory-lost': current => {
    const { child, since, backOffMs } = current.phase
    return stopProcess(current, child, publicState(current.phase), { do: 'handle-exit', since, backOffMs })
  },
  'exited': (current, exit) => handleExit(current, exit, current.phase),
  'stop': current => {
    const { child, hasServed } = current.phase
    if (!hasServed) return stopProcess(current, child, 'starting', { do: 'stop', isStartPending: false, found: [] })
    // Persist the member list once more: the next start needs it before etcd runs.
    return probe(
      current,
      { kind: 'pre-stop', child },
      { about: 'client-api-members' },
      { do: 'start-timer', ms: probeTimeoutMs },
    )
  },
}

export const preStop: PhaseHandlers<'pre-stop'> = {
  'client-api-members-read': current => finishPreStop(current, current.phase),
  'timer': current => finishPreStop(current, current.phase),
  'exited': current => toStopped(current),
}

export const backingOff: PhaseHandlers<'backing-off'> = {
  timer: current => relaunch(current, current.phase, { do: 'count-restart' }),
  stop: current => toStopped(current),
}

export const relaunching: PhaseHandlers<'relaunching'> = {
  'launched': (current, { child, at }) =>
    probe(
      current,
      { kind: 'up', child, hasServed: false, since: at, backOffMs: current.phase.backOffMs },
      { about: 'serving' },
    ),
  'action-failed': (current, { error, hasData }) => {
    const report = { do: 'report', report: { what: 'relaunch-failed', error } } as const
    if (!hasData) return moveTo(current, { kind: 'halted', reportedState: 'failed', isDamaged: false }, report)
    const { reportedState, backOffMs } = current.phase
    return moveTo(current, { kind: 'backing-off', reportedState, backOffMs }, report, {
      do: 'start-timer',
      ms: backOff.maxMs,
    })
  },
  'stop': current =>
    moveTo(current, {
      kind: 'cancelling',
      reportedState: current.phase.reportedState,
      isStartPending: false,
      found: [],
    }),
}

export const halted: PhaseHandlers<'halted'> = {
  stop: current => toStopped(current),
}

/** A run of etcd that has exited. */
interface FinishedRun {
  /** Monotonic time in milliseconds at which it came up. */
  readonly since: number
  /** The restart delay, unless it ran long enough to reset the backoff. */
  readonly backOffMs: number
}

/** Handles an exit: gives up, or schedules a restart with backoff. */
export function handleExit(
  current: SupervisorState,
  exit: SupervisorEventOf<'exited'>,
  run: FinishedRun,
): SupervisorTransition {
  const { cause, state } = causeOfExit(current, exit)
  const { lines } = exit
  const cancel = { do: 'cancel-timer' } as const
  switch (cause.kind) {
    case 'removed':
      return moveTo(state, { kind: 'halted', reportedState: 'removed', isDamaged: false }, cancel, {
        do: 'report',
        report: { what: 'removed' },
      })
    case 'permanent':
    case 'damaged':
      return moveTo(state, { kind: 'halted', reportedState: 'failed', isDamaged: cause.kind === 'damaged' }, cancel, {
        do: 'report',
        report: { what: 'exited-permanently', cause, lines },
      })
    case 'crash': {
      const delayMs = restartDelay(run, exit.at)
      return moveTo(
        state,
        { kind: 'backing-off', reportedState: 'restarting', backOffMs: Math.min(2 * delayMs, backOff.maxMs) },
        { do: 'report', report: { what: 'crashed', cause, lines, delayMs } },
        { do: 'start-timer', ms: delayMs },
      )
    }
  }
}

/** Restarts a process that was stopped deliberately. This is not a crash, so the backoff does not grow. */
export function relaunchAfterChange(
  current: SupervisorState,
  exit: SupervisorEventOf<'exited'>,
  run: FinishedRun,
): SupervisorTransition {
  const { state } = causeOfExit(current, exit)
  return relaunch(state, { reportedState: 'starting', backOffMs: restartDelay(run, exit.at) })
}

const relaunch = (
  current: SupervisorState,
  { reportedState, backOffMs }: Pick<StateIn<'relaunching'>['phase'], 'reportedState' | 'backOffMs'>,
  ...actions: readonly SupervisorAction[]
): SupervisorTransition =>
  moveTo(current, { kind: 'relaunching', reportedState, backOffMs }, { do: 'cancel-timer' }, ...actions, {
    do: 'launch',
    start: { how: 'restart' },
  })

/**
 * Restarts etcd deliberately, for example to apply changed TLS settings, or to give it the agent's proxy, through which
 * it reaches members whose addresses have changed.
 */
function restartWithChanges(current: StateIn<'up'>): SupervisorTransition {
  const { child, since, backOffMs } = current.phase
  return stopProcess(current, child, 'starting', { do: 'relaunch', since, backOffMs })
}

const restartDelay = ({ since, backOffMs }: FinishedRun, at: number): number =>
  at - since > backOff.resetAfterMs ? backOff.firstMs : backOffMs

const schedulePoll = (current: SupervisorState, ms: number): SupervisorTransition =>
  stay(current, { do: 'start-timer', ms })

const finishPreStop = (current: SupervisorState, { child }: StateIn<'pre-stop'>['phase']): SupervisorTransition =>
  stopProcess(current, child, 'running', { do: 'stop', isStartPending: false, found: [] })
