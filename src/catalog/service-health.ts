import type { Tables } from './tables.js'
import type { Topic, Topics, TouchedTopics } from './topics.js'
import type { Instance, Service } from './types.js'

export interface HealthReads {
  /** Returns all instances of a service, sorted by node name, then service ID (byte order). */
  instances(service: string): readonly Instance[]
  readonly topics: {
    /** Covers a service's instances, their checks, and their nodes (address, meta, node checks). */
    instances(service: string): Topic
  }
}

export class ServiceHealth implements HealthReads {
  readonly #tables: Pick<Tables, 'nodes' | 'services' | 'checks'>
  /** Joined instances by service, cached until the service's topic advances. This is the hot path for DNS and HTTP. */
  readonly #instances = new Map<string, readonly Instance[]>()
  /** Joined instances by service row, so that one change does not rejoin the other instances. */
  readonly #joined = new WeakMap<object, Instance>()
  readonly topics: HealthReads['topics']

  constructor(registry: Topics, tables: Pick<Tables, 'nodes' | 'services' | 'checks'>) {
    this.#tables = tables
    this.topics = { instances: service => registry.of(tables.services.byNameTopics, service.toLowerCase()) }
  }

  instances(service: string): readonly Instance[] {
    const name = service.toLowerCase()
    const cached = this.#instances.get(name)
    if (cached !== undefined) return cached
    const joined = this.#tables.services
      .named(name)
      .map(row => this.#joined.get(row) ?? this.#join(row))
      .filter(instance => instance !== undefined)
    if (joined.length > 0) this.#instances.set(name, joined)
    return joined
  }

  /** Invalidates the cached instances that a batch affected. */
  invalidate(touched: TouchedTopics): void {
    for (const name of touched.names(this.#tables.services.byNameTopics)) this.#instances.delete(name)
    for (const row of touched.instances) this.#joined.delete(row)
  }

  /** Joins an instance with its node and checks. Returns undefined if the node is missing. */
  #join(service: Service): Instance | undefined {
    const node = this.#tables.nodes.named(service.node)
    if (node === undefined) return undefined
    const nodeChecks = this.#tables.checks.ofInstance(service.node, '')
    const serviceChecks = this.#tables.checks.ofInstance(service.node, service.id)
    const instance = {
      node,
      service,
      checks: serviceChecks.length === 0 ? nodeChecks : [...nodeChecks, ...serviceChecks],
    }
    this.#joined.set(service, instance)
    return instance
  }
}
