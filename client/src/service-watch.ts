import { EventEmitter } from 'node:events'
import { pathPart, type Agent } from './agent.js'
import { optionalString } from './arguments.js'
import { BlockingQuery } from './blocking-query.js'
import { usable, type HealthEntry, type Instance } from './instance.js'
import type { Warn } from './retries.js'
import { wait, WatchLoop, type WatchEvents } from './watch-loop.js'

export interface ServiceOptions {
  /** Only instances with this tag. */
  readonly tag?: string
  /** Defaults to the agent's datacenter. */
  readonly datacenter?: string
  /** Stops the iteration of a watch, or cancels a lookup. */
  readonly signal?: AbortSignal
}

/**
 * Lookups and watches allow stale reads, as DNS does. Doing so only after a failure would be too late: a client agent
 * caches a service only for reads that may use the cache.
 */
const healthQuery = ({ tag, datacenter }: ServiceOptions): Record<string, string | undefined> => ({
  tag: optionalString(tag),
  dc: optionalString(datacenter),
  stale: '',
})

/** @throws AgentError; the signal's reason if it is aborted */
export async function lookup(agent: Agent, name: string, options: ServiceOptions): Promise<Instance[]> {
  const request = { query: healthQuery(options), signal: options.signal, queue: `lookups ${options.datacenter ?? ''}` }
  const { body = [] } = await agent.request<HealthEntry[]>(`health/service/${pathPart(name)}`, request)
  return usable(body)
}

/**
 * Watches the instances of a service while it is being iterated. Emits `stale` with the error when the agent stops
 * responding or serves old data, and `fresh` when the data is current again.
 */
export class ServiceWatch extends EventEmitter<WatchEvents> {
  readonly #agent: Agent
  readonly #name: string
  readonly #options: ServiceOptions
  readonly #loop: WatchLoop<Instance>

  constructor(agent: Agent, name: string, options: ServiceOptions, warn: Warn) {
    super()
    this.#agent = agent
    this.#name = name
    this.#options = options
    this.#loop = new WatchLoop(this, warn)
  }

  /** The last known instances. Empty before the first response. */
  get instances(): readonly Instance[] {
    return this.#loop.items
  }

  /** Whether the agent has stopped responding or serves old data, so `instances` may be out of date. */
  get stale(): boolean {
    return this.#loop.stale
  }

  /**
   * Yields the current instances, then again after each change. Retries on failure.
   * @throws AgentError if the agent rejects the query before the first result, for example because the token is invalid
   * or cannot read the service
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<readonly Instance[], void, undefined> {
    const path = `health/service/${pathPart(this.#name)}`
    const options = { wait, query: healthQuery(this.#options) }
    const query = new BlockingQuery<HealthEntry[]>(this.#agent, path, options)
    yield* this.#loop.run(query, usable, this.#options.signal)
  }
}
