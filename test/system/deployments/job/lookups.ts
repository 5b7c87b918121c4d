import { setTimeout as sleep } from 'node:timers/promises'
import { queryDns } from '../../../dns/support/dns-client.js'
import type { Fleet } from './fleet.js'
import { server, type Host } from './repository.js'

/** Returns the response code and the sorted addresses. */
export async function lookUp(fleet: Fleet, host: Host, name: string) {
  const { rcode, answers } = await queryDns(8600, { name, host: fleet.addressOf(host) })
  return { rcode, addresses: answers.map(record => record.split(' ').at(-1)).sort() }
}

/** Looks up names all the time, on one agent after the other, and records the lookups that find no instance. */
export class Lookups {
  count = 0
  readonly #fleet: Fleet
  readonly #failures = new Map<string, number>()
  readonly #loop: Promise<void>
  #names: readonly string[] = []
  #hosts: readonly Host[] = []
  readonly #paused = new Set<Host>()
  #round: Promise<unknown> = Promise.resolve()
  #isStopped = false

  constructor(fleet: Fleet) {
    this.#fleet = fleet
    this.#loop = this.#run()
  }

  /** Resolves once no lookup of another name, or on another host, is in flight. */
  async select(names: readonly string[], selectedHosts: readonly Host[]): Promise<void> {
    this.#names = names
    this.#hosts = selectedHosts
    await this.#round
  }

  /** Leaves out a host during an action, since an agent answers nothing while it restarts. */
  async without(host: Host, action: () => Promise<void>): Promise<void> {
    this.#paused.add(host)
    await this.#round
    await action()
    this.#paused.delete(host)
  }

  /** Returns the failures since the last call. */
  takeFailures(): readonly string[] {
    const failures = [...this.#failures].map(([failure, count]) => `${failure} (${count} times)`)
    this.#failures.clear()
    return failures
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#loop
  }

  async #run(): Promise<void> {
    for (let round = 0; !this.#isStopped; round++) {
      const host = this.#hosts[round % this.#hosts.length] ?? server
      if (!this.#paused.has(host)) this.#round = Promise.all(this.#names.map(name => this.#check(host, name)))
      await this.#round
      await sleep(80)
    }
  }

  async #check(host: Host, name: string): Promise<void> {
    const { rcode, addresses } = await lookUp(this.#fleet, host, name).catch(() => ({
      rcode: 'no response',
      addresses: [],
    }))
    this.count++
    if (addresses.length > 0) return
    const failure = `${name} on ${host}: ${rcode}`
    this.#failures.set(failure, (this.#failures.get(failure) ?? 0) + 1)
  }
}
