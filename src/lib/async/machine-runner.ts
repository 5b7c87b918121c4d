/** The next state of a machine, and the actions to run. */
interface Transition<State, Action> {
  readonly state: State
  readonly actions: readonly Action[]
}

/** A pure transition function and the effects of its actions. */
interface Machine<State, Event, Action> {
  next(state: State, event: Event): Transition<State, Action>
  /** Runs before the state changes. If it throws, the transition is dropped and `dispatch` throws. */
  prepare?(actions: readonly Action[]): void
  /** Runs after the state has changed. */
  perform(actions: readonly Action[], previous: State): void
}

/** Runs a state machine one event at a time. An event that an action dispatches waits until the transition is done. */
export class MachineRunner<State, Event, Action> {
  readonly #machine: Machine<State, Event, Action>
  readonly #queue: Event[] = []
  #state: State
  #isBusy = false

  constructor(state: State, machine: Machine<State, Event, Action>) {
    this.#state = state
    this.#machine = machine
  }

  get state(): State {
    return this.#state
  }

  /** Handles an event after any that are already queued. */
  dispatch(event: Event): void {
    this.#queue.push(event)
    if (this.#isBusy) return
    this.#isBusy = true
    try {
      for (let queued = this.#queue.shift(); queued !== undefined; queued = this.#queue.shift()) this.#handle(queued)
    } finally {
      this.#isBusy = false
    }
  }

  #handle(event: Event): void {
    const previous = this.#state
    const { state, actions } = this.#machine.next(previous, event)
    this.#machine.prepare?.(actions)
    this.#state = state
    this.#machine.perform(actions, previous)
  }
}
