import { terminating } from './stop-phases.js'
import type { SupervisorEvent } from './events.js'
import type { SupervisorState, SupervisorPhase } from './phases.js'
import {
  adopting,
  awaitingDisk,
  updatingPeerUrl,
  cancelling,
  launching,
  locking,
  booting,
  stopped,
} from './start-phases.js'
import type { PhaseHandlers, SupervisorTransition } from './transition.js'
import { backingOff, halted, preStop, relaunching, up } from './up-phases.js'

const handlersByPhase: { readonly [Kind in SupervisorPhase['kind']]: PhaseHandlers<Kind> } = {
  stopped,
  locking,
  adopting,
  'updating-peer-url': updatingPeerUrl,
  launching,
  booting,
  'awaiting-disk': awaitingDisk,
  up,
  'pre-stop': preStop,
  terminating,
  'backing-off': backingOff,
  relaunching,
  cancelling,
  halted,
}

/**
 * Returns the next state and the actions for an event. The result of an outdated probe is ignored, and so is an event
 * that the current phase does not handle. Pure: the caller performs the actions and feeds their results back as events.
 */
export function next(state: SupervisorState, event: SupervisorEvent): SupervisorTransition {
  if ('probeId' in event && event.probeId !== state.lastProbeId) return { state, actions: [] }
  // The compiler cannot tell that the handler matches both this phase and this event.
  const handler = handlersByPhase[state.phase.kind][event.on] as
    | ((current: SupervisorState, event: SupervisorEvent) => SupervisorTransition)
    | undefined
  return handler?.(state, event) ?? { state, actions: [] }
}

/** Whether a `start` request is allowed in this phase. */
export const mayStart = ({ kind }: SupervisorPhase): boolean => kind === 'stopped' || kind === 'halted'
