import type { Action, FormationJob, JobName, FormationStep } from './action.js'
import type { FormationEvent, JobOutcome } from './event.js'
import { initialTransition, next } from './state-machine.js'
import type { FormationTransition } from './transition.js'
import type { FormationPhaseState } from './state.js'

/** The implementation of each action. The mapped types make a missing one a compile error. */
export interface Effects {
  readonly steps: {
    readonly [Name in FormationStep['do']]: (step: Extract<FormationStep, { readonly do: Name }>) => void
  }
  readonly jobs: {
    readonly [Name in JobName]: (job: Extract<FormationJob, { readonly do: Name }>) => Promise<JobOutcome>
  }
}

/** Runs the actions of the state machine and feeds their outcomes back as events. */
export class FormationRunner {
  readonly #effects: Effects
  #state: FormationPhaseState = initialTransition.state

  constructor(effects: Effects) {
    this.#effects = effects
    this.#apply(initialTransition, undefined)
  }

  get state(): FormationPhaseState {
    return this.#state
  }

  dispatch(event: FormationEvent): void {
    this.#apply(next(this.#state, event), undefined)
  }

  /** `finishedJob` is the job that led to this transition. It counts as failed if a step throws. */
  #apply({ state, actions }: FormationTransition, finishedJob: JobName | undefined): void {
    try {
      for (const action of actions) if (action.do !== 'run') this.#step(action)
    } catch (error) {
      if (finishedJob === undefined) throw error
      this.#apply(next(this.#state, { type: 'failed', job: finishedJob, error }), finishedJob)
      return
    }
    this.#state = state
    for (const action of actions) if (action.do === 'run') void this.#run(action.job)
  }

  #step(step: Exclude<Action, { readonly do: 'run' }>): void {
    const execute = this.#effects.steps[step.do] as (step: FormationStep) => void
    execute(step)
  }

  async #run(job: FormationJob): Promise<void> {
    const execute = this.#effects.jobs[job.do] as (job: FormationJob) => Promise<JobOutcome>
    let outcome: JobOutcome
    try {
      outcome = await execute(job)
    } catch (error) {
      outcome = { type: 'failed', job: job.do, error }
    }
    this.#apply(next(this.#state, outcome), job.do)
  }
}
