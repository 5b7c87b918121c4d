import { Chance } from './chance.js'
import { drawSetup, type Setup } from './draw/setup.js'
import { Steps } from './draw/steps.js'
import { Machine } from './machine/machine.js'
import { defaultDns, type State } from './model/state.js'
import type { Step } from './model/steps.js'
import { perform } from './perform.js'
import { Violation } from './rules/violation.js'
import { Settling } from './settle.js'

const stepsPerRound = 50

export interface Round {
  readonly seed: number
  readonly setup: Setup
  readonly steps: readonly Step[]
  /** The last step has caused it. */
  readonly violation: Violation | undefined
  readonly log: readonly string[]
}

/** Runs the steps of one seed on a new agent. Stops at the first violation, since the model is then no longer valid. */
export async function runRound(seed: number, directory: string): Promise<Round> {
  const chance = new Chance(seed)
  const setup = drawSetup(chance)
  const source = new Steps(chance, setup)
  const machine = new Machine(setup, directory)
  const steps: Step[] = []
  let state: State = { hasAcls: setup.hasAcls, dns: defaultDns, instances: [], drains: new Map() }
  let violation: Violation | undefined
  let log: readonly string[] = []
  try {
    await machine.start()
    await new Settling(machine, state, state).reach(state)
    while (steps.length < stepsPerRound) {
      const step = source.next(state)
      steps.push(step)
      state = await perform(machine, setup, state, step)
    }
  } catch (error) {
    if (!(error instanceof Violation))
      throw new Error(`COMBINATIONS_ROUND=${seed} has failed at ${JSON.stringify(steps.at(-1))}: ${String(error)}`, {
        cause: error,
      })
    violation = error
    log = [...machine.log]
  } finally {
    await machine.close()
  }
  return { seed, setup, steps, violation, log }
}
