import type { Instance } from '../instance.js'
import { pick } from '../pick.js'

/** The usual interval of a check: the time in which it notices a failure, or runs for the first time. */
const checkIntervalMs = 10_000

export const endpointOf = ({ address, port }: Instance): string =>
  `${address.includes(':') ? `[${address}]` : address}:${port}`

/** The instances of one service, and which of them have just failed. Times are in milliseconds. */
export class InstanceList {
  #listed: readonly Instance[] = []
  /** The instances from before an outage of the agent. They stand in while the agent lists none. */
  #retained: { readonly instances: readonly Instance[]; readonly until: number } | undefined
  /** By endpoint. */
  readonly #avoidedUntil = new Map<string, number>()

  /** Sets the instances that the agent lists. */
  update(instances: readonly Instance[]): void {
    this.#listed = instances
    if (instances.length > 0) this.#retained = undefined
  }

  /** Sets the first list after an outage. It is empty if the agent has restarted, and has yet to run its checks. */
  updateAfterOutage(instances: readonly Instance[], now: number): void {
    if (this.#listed.length > 0) this.#retained = { instances: this.#listed, until: now + checkIntervalMs }
    this.update(instances)
  }

  healthy(now: number): readonly Instance[] {
    return this.#retained !== undefined && now < this.#retained.until ? this.#retained.instances : this.#listed
  }

  /** Picks a candidate that has just failed only if there is no other. */
  pick(candidates: readonly Instance[], now: number): Instance | undefined {
    for (const [endpoint, until] of this.#avoidedUntil) if (until <= now) this.#avoidedUntil.delete(endpoint)
    return pick(candidates.filter(instance => !this.#avoidedUntil.has(endpointOf(instance)))) ?? pick(candidates)
  }

  failed(instance: Instance, now: number): void {
    this.#avoidedUntil.set(endpointOf(instance), now + checkIntervalMs)
  }
}
