import type { Setup } from './draw/setup.js'
import type { Machine } from './machine/machine.js'
import { drain, undrain } from './maintenance.js'
import { findInstance, type Instance, type State } from './model/state.js'
import { stateAfter, type Change, type Step, type Trigger } from './model/steps.js'
import { Violation } from './rules/violation.js'
import { Settling } from './settle.js'

/**
 * Performs a step, and returns the state of the model once the agent has reached it.
 * @throws Violation
 */
export async function perform(machine: Machine, setup: Setup, state: State, step: Step): Promise<State> {
  if (step.kind === 'drain') return drain(machine, state, step.target, step.minimum)
  if (step.kind === 'undrain') return undrain(machine, state, step.target, step.waits)
  if (step.kind === 'invalid-file') {
    machine.files.writeInvalid(step)
    await requireRejection(machine, state)
    return perform(machine, setup, state, { kind: 'set-dns', dns: state.dns })
  }

  const after = stateAfter(state, step)
  const settling = new Settling(machine, state, after)
  // The previous version of an application runs until the agent has applied the edit.
  const previous = step.kind === 'behave' ? [] : state.instances
  await machine.applications.run([...after.instances, ...previous])
  const trigger = await settling.during(apply(machine, state, step))
  if (trigger !== undefined && setup.hasRevision) machine.files.writeRevision()
  if (trigger === 'reload') {
    const { code, out, err } = await settling.during(machine.clients.command(['reload']))
    if (code !== 0) throw new Violation('requests', `valid files were rejected: ${out}${err}`)
  }
  await settling.reach(after)
  await machine.applications.run(after.instances)
  return after
}

/** Returns how the agent is to learn of the change, if the change is in a file. */
async function apply(machine: Machine, state: State, change: Change): Promise<Trigger | undefined> {
  switch (change.kind) {
    case 'declare':
      await machine.declare(change.instance)
      return change.instance.source === 'file' ? change.trigger : undefined
    case 'remove': {
      const instance = existingInstance(state, change.id)
      await machine.remove(instance)
      return instance.source === 'file' ? change.trigger : undefined
    }
    case 'move-to-other-file':
      machine.files.moveInstance(existingInstance(state, change.id))
      return change.trigger
    case 'behave':
      if (change.instance.source === 'other-node') await machine.declare(change.instance)
      return undefined
    case 'set-dns':
      machine.files.writeDns(change.dns)
      return 'reload'
  }
}

function existingInstance(state: State, id: string): Instance {
  const instance = findInstance(state, id)
  if (instance === undefined) throw new Error(`there is no instance ${id}`)
  return instance
}

/** An invalid file fails the reload, and changes nothing. */
async function requireRejection(machine: Machine, state: State): Promise<void> {
  const settling = new Settling(machine, state, state)
  try {
    const { code } = await settling.during(machine.clients.command(['reload']))
    if (code === 0) throw new Violation('rejected-file', 'the reload has succeeded')
    await settling.reach(state)
  } catch (error) {
    if (error instanceof Violation) throw new Violation('rejected-file', error.message)
    throw error
  }
}
