import type { Agent } from '../../../../src/agent/index.js'
import { CheckObserver } from '../../../../src/deploy/gate/check-observer.js'
import type { ObservedCheck } from '../../../../src/model/observed-check.js'
import { violated } from './violation.js'

/** Two checks of a service that do the same share their key, and may differ in all other fields. */
const stateOf = (check: ObservedCheck, isShared: boolean): string => (isShared ? '' : JSON.stringify(check))

/** The changes that the gate is notified of add up to the current state of all checks. */
export class ObservationRules {
  readonly #agent: Agent
  readonly #observer: CheckObserver
  readonly #known = new Map<string, string>()

  constructor(agent: Agent) {
    const nothing = { observe: () => [], retry: () => undefined }
    this.#agent = agent
    this.#observer = new CheckObserver({ agent, watches: nothing, templates: nothing, externalChecks: undefined })
  }

  verify(): void {
    const observation = this.#observer.take(false)
    if (observation === undefined) return
    const { checks, removed } = observation
    for (const key of removed === 'others' ? [...this.#known.keys()] : removed) this.#known.delete(key)
    for (const check of checks) this.#known.set(check.key, stateOf(check, false))
    const current = new Map<string, string>()
    for (const check of this.#agent.observeChecks()?.checks ?? [])
      current.set(check.key, stateOf(check, current.has(check.key)))
    for (const key of new Set([...current.keys(), ...this.#known.keys()])) {
      const known = this.#known.get(key)
      const isSame = current.get(key) === '' ? known !== undefined : known === current.get(key)
      if (!isSame) violated('observations', `the gate has ${known}, but the check is ${current.get(key)}`)
    }
  }
}
