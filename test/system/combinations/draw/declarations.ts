import type { Chance } from '../chance.js'
import { names, otherNode, ownNode } from '../model/state.js'
import type { Check, DnsSettings, Instance, Status } from '../model/state.js'
import type { Setup, Slot } from './setup.js'

const maxChecks = 3

/** Draws instances, their edits and DNS settings from the features of a round. */
export class Declarations {
  readonly #chance: Chance
  readonly #setup: Setup
  #checkCount = 0

  constructor(chance: Chance, setup: Setup) {
    this.#chance = chance
    this.#setup = setup
  }

  instance(slot: Slot): Instance {
    const checkCount = this.#chance.oneOf([0, 1, 1, 1, 2, 2, maxChecks])
    return {
      id: slot.id,
      name: slot.name,
      source: slot.source,
      ...this.#addresses(slot),
      ...this.#ranking(slot),
      port: portsOf(slot)[0],
      checks: Array.from({ length: checkCount }, () => this.#check(slot)),
      isUp: this.#chance.happens(0.9),
    }
  }

  /** Makes up to three edits at once, as a commit does. */
  edited(slot: Slot, instance: Instance): Instance {
    let result = instance
    for (let left = this.#chance.oneOf([1, 2, 2, 3]); left > 0; left--) result = this.#editedOnce(slot, result)
    return result
  }

  dns(): DnsSettings {
    const serveCritical: Record<string, true | number> = {}
    const weighted: Record<string, true> = {}
    for (const name of names) {
      if (this.#uses('serve-critical', 0.75)) serveCritical[name] = this.#chance.oneOf([true, true, 50, 75])
      if (this.#uses('weights', 0.4)) weighted[name] = true
    }
    return { onlyPassing: this.#uses('only-passing', 0.6), serveCritical, weighted }
  }

  #editedOnce(slot: Slot, instance: Instance): Instance {
    const { checks } = instance
    const index = this.#chance.below(checks.length)
    switch (
      this.#chance.oneOf(['port', 'addresses', 'ranking', 'add', 'add', 'remove', 'advisory', 'order'] as const)
    ) {
      case 'port': {
        const [first, second] = portsOf(slot)
        return { ...instance, port: instance.port === first ? second : first }
      }
      case 'addresses':
        return { ...instance, ...this.#addresses(slot) }
      case 'ranking':
        return { ...instance, ...this.#ranking(slot) }
      case 'add':
        return checks.length < maxChecks ? { ...instance, checks: [...checks, this.#check(slot)] } : instance
      case 'remove':
        return { ...instance, checks: checks.filter((_, at) => at !== index) }
      case 'advisory': {
        const isAdvisory = this.#isAdvisory(slot, 0.5)
        return { ...instance, checks: checks.map((check, at) => (at === index ? { ...check, isAdvisory } : check)) }
      }
      case 'order':
        return { ...instance, checks: [...checks].reverse() }
    }
  }

  #uses(feature: Setup['features'][number], probability: number): boolean {
    return this.#setup.features.includes(feature) && this.#chance.happens(probability)
  }

  #isAdvisory(slot: Slot, probability: number): boolean {
    return slot.source !== 'other-node' && this.#uses('advisory', probability)
  }

  #addresses({ number }: Slot): Pick<Instance, 'address' | 'lanAddress' | 'wanAddress'> {
    return {
      address: this.#chance.happens(0.7) ? `127.77.${number}.1` : undefined,
      lanAddress: this.#uses('tagged', 0.35) ? `127.77.${number}.2` : undefined,
      wanAddress: this.#uses('tagged', 0.35) ? `127.77.${number}.3` : undefined,
    }
  }

  #ranking(slot: Slot): Pick<Instance, 'priority' | 'weights'> {
    const priority = this.#uses('priority', 0.5) ? this.#chance.oneOf([2, 2, 3]) : 1
    if (!this.#uses('weights', 0.6)) return { priority, weights: { passing: 1, warning: 1 } }
    return { priority, weights: { passing: 1 + slot.number, warning: this.#chance.oneOf([0, 1, 20]) } }
  }

  #check(slot: Slot): Check {
    const key = `c${++this.#checkCount}`
    const result = this.#chance.oneOf<Status>(['passing', 'passing', 'passing', 'passing', 'warning', 'critical'])
    if (slot.source === 'other-node') return { key, idForm: 'explicit', isAdvisory: false, kind: 'ttl', result }

    const generatedForm = this.#uses('short-ids', 0.7) ? 'short' : 'generated'
    const idForm = this.#chance.oneOf<Check['idForm']>(['explicit', generatedForm])
    const common = { key, idForm, isAdvisory: this.#isAdvisory(slot, 0.3) }
    const kind = this.#chance.oneOf(this.#setup.checkKinds)
    if (kind === 'tcp') return { ...common, kind }
    if (kind !== 'alias') return { ...common, kind, result }

    const targets = this.#setup.slots.filter(({ name }) => names.indexOf(name) < names.indexOf(slot.name))
    if (targets.length === 0) return { ...common, kind: 'http', result }
    const target = this.#chance.oneOf(targets)
    const node = target.source === 'other-node' ? otherNode.name : this.#chance.oneOf([undefined, ownNode.name])
    return { ...common, kind, target: target.id, node }
  }
}

const portsOf = ({ number }: Slot): readonly [number, number] => [9000 + 10 * number, 9001 + 10 * number]
