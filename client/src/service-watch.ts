import { EventEmitter } from 'node:events'
import { AgentError } from './agent-error.js'
import { pathPart, type Agent } from './agent.js'
import { BlockingQuery } from './blocking-query.js'
import { usable, type HealthEntry, type Instance } from './instance.js'
import { backOff, pause } from './pause.js'

/** Blocking query wait time, in seconds. A hung agent is detected about a second after that. */
const wait = 3

export interface ServiceOptions {
  /** Only instances with this tag. */
  readonly tag?: string
  /** Defaults to the agent's datacenter. */
  readonly datacenter?: string
  /** Stops the iteration. */
  readonly signal?: AbortSignal
}

/**
 * Watches the instances of a service while it is being iterated. Emits `stale` with the error when the agent stops
 * responding, and `fresh` when it responds again.
 */
export class ServiceWatch extends EventEmitter<{ stale: [error: AgentError]; fresh: [] }> {
  readonly #agent: Agent
  readonly #name: string
  readonly #options: ServiceOptions
  #instances: readonly Instance[] | undefined
  #stale = false

  constructor(agent: Agent, name: string, options: ServiceOptions) {
    super()
    this.#agent = agent
    this.#name = name
    this.#options = options
  }

  /** The last known instances. Empty before the first response. */
  get instances(): readonly Instance[] {
    return this.#instances ?? []
  }

  /** Whether the agent has stopped responding, so `instances` may be out of date. */
  get stale(): boolean {
    return this.#stale
  }

  /**
   * Yields the current instances, then again after each change. Retries on failure.
   * @throws AgentError if the agent rejects the query before the first result, for example because the token is invalid
   * or cannot read the service
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<readonly Instance[], void, undefined> {
    const { tag, datacenter, signal } = this.#options
    const path = `health/service/${pathPart(this.#name)}`
    const query = new BlockingQuery<HealthEntry[]>(this.#agent, path, { wait, query: { tag, dc: datacenter } })
    let lastYielded: string | undefined
    for (let failures = 0; ;) {
      try {
        this.#update(usable((await query.next(signal)) ?? []))
        failures = 0
      } catch (error) {
        if (signal?.aborted === true) return
        if (!(error instanceof AgentError) || (error.refused && this.#instances === undefined)) throw error
        this.#markStale(error)
        await pause(backOff(failures++), signal)
        continue
      }
      const text = JSON.stringify(this.#instances)
      if (text !== lastYielded) yield this.instances
      lastYielded = text
    }
  }

  #update(instances: readonly Instance[]): void {
    this.#instances = instances
    if (!this.#stale) return
    this.#stale = false
    this.emit('fresh')
  }

  #markStale(error: AgentError): void {
    if (this.#stale) return
    this.#stale = true
    this.emit('stale', error)
  }
}
