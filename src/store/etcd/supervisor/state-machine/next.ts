import { terminating } from './stop-phases.js'
import type { ChildEvent } from './events.js'
import type { ChildState, ChildPhase } from './phases.js'
import { adopting, announcing, cancelling, launching, opening, booting, stopped } from './start-phases.js'
import type { PhaseHandlers, ChildTransition } from './transition.js'
import { backingOff, halted, preStop, relaunching, up } from './up-phases.js'

const handlersByPhase: { readonly [Kind in ChildPhase['kind']]: PhaseHandlers<Kind> } = {
  stopped,
  opening,
  adopting,
  announcing,
  launching,
  booting,
  up,
  'pre-stop': preStop,
  terminating,
  'backing-off': backingOff,
  relaunching,
  cancelling,
  halted,
}

/**
 * Returns the transition for an event. Pure: the caller performs the actions and feeds their results back as events.
 */
export function next(state: ChildState, event: ChildEvent): ChildTransition {
  // The compiler cannot relate the row's phase to the cell's event.
  const handler = handlersByPhase[state.phase.kind][event.on] as
    ((current: ChildState, event: ChildEvent) => ChildTransition) | undefined
  return handler?.(state, event) ?? { state, actions: [] }
}

export const mayStart = ({ kind }: ChildPhase): boolean => kind === 'stopped' || kind === 'halted'
