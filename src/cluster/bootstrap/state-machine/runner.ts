import { MachineRunner } from '../../../lib/async/machine-runner.js'
import type { Action, FormationJob, JobName, FormationStep } from './action.js'
import type { FormationEvent, JobOutcome } from './event.js'
import { initialTransition, next } from './state-machine.js'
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
  readonly #machine = new MachineRunner(initialTransition.state, {
    next,
    prepare: actions => {
      for (const action of actions) if (action.do !== 'run') this.#step(action)
    },
    perform: actions => {
      this.#startJobs(actions)
    },
  })

  constructor(effects: Effects) {
    this.#effects = effects
    this.#startJobs(initialTransition.actions)
  }

  get state(): FormationPhaseState {
    return this.#machine.state
  }

  dispatch(event: FormationEvent): void {
    this.#machine.dispatch(event)
  }

  #startJobs(actions: readonly Action[]): void {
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
    this.#finish(job.do, outcome)
  }

  /** A job also counts as failed if a step that its outcome leads to throws. */
  #finish(job: JobName, outcome: JobOutcome): void {
    try {
      this.dispatch(outcome)
    } catch (error) {
      this.#finish(job, { type: 'failed', job, error })
    }
  }
}
