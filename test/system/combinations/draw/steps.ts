import type { Chance } from '../chance.js'
import { findInstance, isLocal, wholeNode, type State, type Status } from '../model/state.js'
import type { Step, Trigger } from '../model/steps.js'
import { Declarations } from './declarations.js'
import type { Setup, Slot } from './setup.js'

const minimums = [
  undefined,
  { value: 1, isPercentage: false },
  { value: 1, isPercentage: false },
  { value: 1, isPercentage: false },
  { value: 2, isPercentage: false },
  { value: 50, isPercentage: true },
]

/** Draws the steps of a round. Each private method returns undefined if the state does not allow its step. */
export class Steps {
  readonly #chance: Chance
  readonly #setup: Setup
  readonly #declarations: Declarations
  #count = 0

  constructor(chance: Chance, setup: Setup) {
    this.#chance = chance
    this.#setup = setup
    this.#declarations = new Declarations(chance, setup)
  }

  /** The first steps declare each instance, and then the DNS settings. */
  next(state: State): Step {
    const { slots } = this.#setup
    const position = this.#count++
    const slot = slots[position]
    if (slot !== undefined) return { kind: 'declare', instance: this.#declarations.instance(slot), trigger: 'reload' }
    if (position === slots.length) return { kind: 'set-dns', dns: this.#declarations.dns() }
    for (;;) {
      const step = this.#attempt(state, this.#chance.oneOf(slots))
      if (step !== undefined) return step
    }
  }

  #attempt(state: State, slot: Slot): Step | undefined {
    const roll = this.#chance.below(100)
    if (roll < 30) return this.#declare(state, slot)
    if (roll < 52) return this.#behave(state, slot)
    if (roll < 67) return this.#drain(state, slot)
    if (roll < 85) return this.#undrain(state)
    if (roll < 89) return this.#remove(state, slot)
    if (roll < 92) return this.#move(state, slot)
    if (roll < 96) return this.#invalidFile(state, slot)
    return { kind: 'set-dns', dns: this.#declarations.dns() }
  }

  #trigger(): Trigger {
    return this.#chance.happens(0.6) ? 'watcher' : 'reload'
  }

  #declare(state: State, slot: Slot): Step {
    const current = findInstance(state, slot.id)
    const trigger = this.#trigger()
    if (current === undefined) return { kind: 'declare', instance: this.#declarations.instance(slot), trigger }
    // The labels of a container never change, so a later step starts another container.
    if (slot.source === 'label' || slot.source === 'other-node') return { kind: 'remove', id: slot.id, trigger }
    return { kind: 'declare', instance: this.#declarations.edited(slot, current), trigger }
  }

  #behave(state: State, slot: Slot): Step | undefined {
    // A drained instance is the one that an operator restarts.
    const drained = state.instances.filter(({ id }) => state.drains.has(id))
    const prefersDrained = drained.length > 0 && this.#chance.happens(0.4)
    const instance = prefersDrained ? this.#chance.oneOf(drained) : findInstance(state, slot.id)
    if (instance === undefined) return undefined
    const changeable = instance.checks.filter(check => 'result' in check)
    if (!instance.isUp || changeable.length === 0 || this.#chance.happens(0.25))
      return { kind: 'behave', instance: { ...instance, isUp: !instance.isUp } }

    const chosen = this.#chance.oneOf(changeable)
    const results: Status[] = ['passing', 'passing', 'warning', 'warning', 'critical']
    const result = this.#chance.oneOf(results.filter(status => status !== chosen.result))
    const checks = instance.checks.map(check => (check === chosen ? { ...chosen, result } : check))
    return { kind: 'behave', instance: { ...instance, checks } }
  }

  #drain(state: State, slot: Slot): Step | undefined {
    const instance = findInstance(state, slot.id)
    if (instance === undefined || !isLocal(instance)) return undefined
    const target = this.#chance.happens(0.15) ? wholeNode : slot.id
    if (state.drains.has(target)) return undefined
    const hasMinimum = target !== wholeNode || this.#chance.happens(0.5)
    return { kind: 'drain', target, minimum: hasMinimum ? this.#chance.oneOf(minimums) : undefined }
  }

  #undrain(state: State): Step | undefined {
    const targets = [...state.drains.keys()].filter(id => id === wholeNode || findInstance(state, id) !== undefined)
    if (targets.length === 0) return undefined
    return { kind: 'undrain', target: this.#chance.oneOf(targets), waits: this.#chance.happens(0.7) }
  }

  #remove(state: State, { id }: Slot): Step | undefined {
    if (findInstance(state, id) === undefined) return undefined
    return { kind: 'remove', id, trigger: this.#trigger() }
  }

  #move(state: State, { id }: Slot): Step | undefined {
    if (findInstance(state, id)?.source !== 'file') return undefined
    return { kind: 'move-to-other-file', id, trigger: this.#trigger() }
  }

  #invalidFile(state: State, { id }: Slot): Step | undefined {
    if (findInstance(state, id)?.source !== 'file') return undefined
    return {
      kind: 'invalid-file',
      isNewFile: this.#chance.happens(0.6),
      dns: this.#declarations.dns(),
      defect: this.#chance.oneOf(['duplicate-id', 'duplicate-id', 'unknown-key', 'syntax'] as const),
      id,
    }
  }
}
