import { causeOfExit } from './causes.js'
import type { EventOf } from './events.js'
import { publicState, type ChildState } from './phases.js'
import { probeTimeoutMs, backOff, pollIntervalMs } from './timing.js'
import { probe, stopProcess, go, stay, toStopped, type Row, type StateIn, type Transition } from './transition.js'

/** The phases of a started etcd: polling, exit and restart. */

export const up: Row<'up'> = {
  'answered': (now, { question, serves }) => {
    if (question !== now.questions) return stay(now)
    const { phase } = now
    if (serves) return probe(now, { ...phase, hasServed: true }, { about: 'members' })
    // Without a quorum only the peer port lists the members.
    return phase.hasServed ? schedulePoll(now, pollIntervalMs.starting) : probe(now, phase, { about: 'peers' })
  },
  'looked': (now, { question, isSettled }) =>
    question === now.questions
      ? schedulePoll(now, isSettled ? pollIntervalMs.settled : pollIntervalMs.settling)
      : stay(now),
  'peers-read': (now, { question, needsBridge }) => {
    if (question !== now.questions) return stay(now)
    return needsBridge ? restartWithChanges(now) : schedulePoll(now, pollIntervalMs.starting)
  },
  'timer': now => probe(now, now.phase, { about: 'serving' }),
  'bridge-needed': now => (now.phase.hasServed ? stay(now) : restartWithChanges(now)),
  'change-planned': restartWithChanges,
  'displaced': (now, { question }) => {
    if (question !== now.questions) return stay(now)
    const { child, since, backOffMs } = now.phase
    return stopProcess(now, child, publicState(now.phase), { do: 'judge', since, backOffMs })
  },
  'exited': (now, facts) => handleExit(now, facts, now.phase),
  'stop': now => {
    const { child, hasServed } = now.phase
    if (!hasServed) return stopProcess(now, child, 'starting', { do: 'stop', isStarting: false, found: [] })
    // The next start must use the current list of members.
    return probe(now, { kind: 'parting', child }, { about: 'members' }, { do: 'start-timer', ms: probeTimeoutMs })
  },
}

export const parting: Row<'parting'> = {
  looked: (now, { question }) => (question === now.questions ? endParting(now, now.phase) : stay(now)),
  timer: now => endParting(now, now.phase),
  exited: now => toStopped(now),
}

export const backingOff: Row<'backing-off'> = {
  timer: now => relaunch(now, now.phase),
  stop: now => toStopped(now),
}

export const relaunching: Row<'relaunching'> = {
  launched: (now, { child, at }) =>
    probe(
      now,
      { kind: 'up', child, hasServed: false, since: at, backOffMs: now.phase.backOffMs },
      { about: 'serving' },
    ),
  failed: (now, { error, hasData }) => {
    const report = { do: 'report', report: { what: 'not-launched', error } } as const
    if (!hasData) return go(now, { kind: 'ended', as: 'failed', isDamaged: false }, report)
    const { shown, backOffMs } = now.phase
    return go(now, { kind: 'backing-off', shown, backOffMs }, report, { do: 'start-timer', ms: backOff.maxMs })
  },
  stop: now => go(now, { kind: 'cancelling', shown: now.phase.shown, isStarting: false, found: [] }),
}

export const ended: Row<'ended'> = {
  stop: now => toStopped(now),
}

/** A run of etcd that has exited. */
interface Run {
  /** Monotonic time in milliseconds at which it came up. */
  readonly since: number
  /** The restart delay, unless it ran long enough to reset the backoff. */
  readonly backOffMs: number
}

/** Handles an exit: gives up, or schedules a restart with backoff. */
export function handleExit(now: ChildState, facts: EventOf<'exited'>, run: Run): Transition {
  const { cause, state } = causeOfExit(now, facts)
  const { lines } = facts
  const cancel = { do: 'cancel-timer' } as const
  switch (cause.kind) {
    case 'removed':
      return go(state, { kind: 'ended', as: 'removed', isDamaged: false }, cancel, {
        do: 'report',
        report: { what: 'removed' },
      })
    case 'hopeless':
    case 'damaged':
      return go(state, { kind: 'ended', as: 'failed', isDamaged: cause.kind === 'damaged' }, cancel, {
        do: 'report',
        report: { what: 'given-up', cause, lines },
      })
    case 'crash': {
      const delayMs = waitAfter(run, facts.at)
      return go(
        state,
        { kind: 'backing-off', shown: 'restarting', backOffMs: Math.min(2 * delayMs, backOff.maxMs) },
        { do: 'report', report: { what: 'crashed', cause, lines, delayMs } },
        { do: 'start-timer', ms: delayMs },
      )
    }
  }
}

/** Restarts a process that was stopped deliberately. This is not a crash, so the backoff does not grow. */
export function relaunchChanged(now: ChildState, facts: EventOf<'exited'>, run: Run): Transition {
  const { state } = causeOfExit(now, facts)
  return relaunch(state, { shown: 'starting', backOffMs: waitAfter(run, facts.at) })
}

const relaunch = (
  now: ChildState,
  { shown, backOffMs }: Pick<StateIn<'relaunching'>['phase'], 'shown' | 'backOffMs'>,
): Transition =>
  go(
    now,
    { kind: 'relaunching', shown, backOffMs },
    { do: 'cancel-timer' },
    { do: 'count-restart' },
    { do: 'launch', start: { how: 'again' } },
  )

/**
 * Restarts etcd with new settings: the proxy for servers that have moved, if it needs them for a quorum, or changed TLS
 * settings.
 */
function restartWithChanges(now: StateIn<'up'>): Transition {
  const { child, since, backOffMs } = now.phase
  return stopProcess(now, child, 'starting', { do: 'relaunch', since, backOffMs })
}

const waitAfter = ({ since, backOffMs }: Run, at: number): number =>
  at - since > backOff.forgottenAfterMs ? backOff.firstMs : backOffMs

const schedulePoll = (now: ChildState, ms: number): Transition => stay(now, { do: 'start-timer', ms })

const endParting = (now: ChildState, { child }: StateIn<'parting'>['phase']): Transition =>
  stopProcess(now, child, 'running', { do: 'stop', isStarting: false, found: [] })
