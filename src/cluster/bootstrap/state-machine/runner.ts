import type { Action, Job, JobName, Step } from './action.js'
import type { Event, Outcome } from './event.js'
import { initialTransition, next } from './state-machine.js'
import type { Transition } from './transition.js'
import type { State } from './state.js'

/** The implementation of each action. The mapped types make a missing one a compile error. */
export interface Effects {
  readonly steps: { readonly [Name in Step['do']]: (step: Extract<Step, { readonly do: Name }>) => void }
  readonly jobs: { readonly [Name in JobName]: (job: Extract<Job, { readonly do: Name }>) => Promise<Outcome> }
}

/** Runs the actions of the state machine and feeds their outcomes back as events. */
export class Runner {
  readonly #effects: Effects
  #state: State = initialTransition.state

  constructor(effects: Effects) {
    this.#effects = effects
    this.#apply(initialTransition, undefined)
  }

  get state(): State {
    return this.#state
  }

  tell(event: Event): void {
    this.#apply(next(this.#state, event), undefined)
  }

  /** `finishedJob` is the job that led to this transition. It counts as failed if a step throws. */
  #apply({ state, actions }: Transition, ended: JobName | undefined): void {
    try {
      for (const action of actions) if (action.do !== 'run') this.#step(action)
    } catch (error) {
      if (ended === undefined) throw error
      this.#apply(next(this.#state, { type: 'failed', job: ended, error }), ended)
      return
    }
    this.#state = state
    for (const action of actions) if (action.do === 'run') void this.#run(action.job)
  }

  #step(step: Exclude<Action, { readonly do: 'run' }>): void {
    const carryOut = this.#effects.steps[step.do] as (step: Step) => void
    carryOut(step)
  }

  async #run(job: Job): Promise<void> {
    const carryOut = this.#effects.jobs[job.do] as (job: Job) => Promise<Outcome>
    let outcome: Outcome
    try {
      outcome = await carryOut(job)
    } catch (error) {
      outcome = { type: 'failed', job: job.do, error }
    }
    this.#apply(next(this.#state, outcome), job.do)
  }
}
