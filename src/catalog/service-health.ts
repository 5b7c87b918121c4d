import {
  correctedChecks,
  correctedInstances,
  correctionsOf,
  signatureOf,
  type Corrections,
  type OwnHealth,
} from './own-health.js'
import type { Tables } from './tables.js'
import type { Topic, Topics, TouchedTopics } from './topics.js'
import type { Check, Instance, Service } from './types.js'

/**
 * A blocking query that arrives after a correction has the current index, and cannot know that it has missed one. The
 * waiters are therefore woken again at every nth call of `correct`.
 */
const callsPerWake = 10

export type HealthReads = Omit<ServiceHealth, 'invalidate'>

export class ServiceHealth {
  readonly #tables: Pick<Tables, 'nodes' | 'services' | 'checks'>
  /** Joined instances by service, cached until the service's topic advances. This is the hot path for DNS and HTTP. */
  readonly #instances = new Map<string, readonly Instance[]>()
  /** Joined instances by service row, so that one change does not rejoin the other instances. */
  readonly #joined = new WeakMap<object, Instance>()
  readonly #registry: Topics
  #corrections: Corrections | undefined
  #signature = ''
  /** The topics that any correction has concerned since the agent last synced. */
  readonly #correctedTopics = new Set<Topic>()
  #calls = 0
  readonly topics = {
    /** Covers a service's instances, their checks, and their nodes (address, meta, node checks). */
    instances: (service: string): Topic => this.#registry.of(this.#tables.services.byNameTopics, service.toLowerCase()),
  }

  constructor(registry: Topics, tables: Pick<Tables, 'nodes' | 'services' | 'checks'>) {
    this.#tables = tables
    this.#registry = registry
  }

  /** Returns all instances of a service, sorted by node name, then service ID (byte order). */
  instances(service: string): readonly Instance[] {
    const stored = this.#storedInstances(service)
    return this.#corrections === undefined ? stored : correctedInstances(this.#corrections, stored)
  }

  /** Returns stored checks with the statuses that {@link instances} reports. */
  corrected(checks: readonly Check[]): readonly Check[] {
    return this.#corrections === undefined ? checks : correctedChecks(this.#corrections, checks)
  }

  /** Returns the checks that have a status after that correction, or all checks for `any`. */
  inState(state: string): readonly Check[] {
    const { checks } = this.#tables
    if (this.#corrections === undefined) return checks.inState(state)
    return this.corrected(checks.inState('any')).filter(({ status }) => state === 'any' || status === state)
  }

  /**
   * Makes these reads report an agent's local state where the stored state differs, or with undefined ends that. Call
   * it regularly while the agent cannot sync. Returns whether the reads have changed: no index advances, so the caller
   * must then clear the caches of responses, before the woken waiters run.
   */
  correct(own: OwnHealth | undefined): boolean {
    const corrections = own && correctionsOf(own, this.#tables)
    const signature = corrections === undefined ? '' : signatureOf(corrections)
    const hasChanged = signature !== this.#signature
    this.#corrections = corrections
    this.#signature = signature
    if (corrections !== undefined) for (const topic of this.#topicsOf(corrections)) this.#correctedTopics.add(topic)
    if (hasChanged || ++this.#calls % callsPerWake === 0 || own === undefined)
      for (const topic of this.#correctedTopics) this.#registry.wake(topic)
    if (own === undefined) this.#correctedTopics.clear()
    return hasChanged
  }

  #topicsOf({ node, checks: owners, tags, removedServices }: Corrections): readonly Topic[] {
    const { nodes, services, checks } = this.#tables
    const isCorrected = (id: string): boolean => owners.has(id) || tags.has(id) || removedServices.has(id)
    const ofServices = services.ofNode(node).filter(({ id }) => owners.has('') || isCorrected(id))
    const ofChecks = checks.ofNode(node).filter(({ serviceId }) => owners.has(serviceId))
    return [
      nodes.topics.one(node),
      ...ofServices.map(({ name }) => this.topics.instances(name)),
      ...ofChecks.map(({ serviceName }) => checks.topics.ofService(serviceName)),
      ...['any', 'passing', 'warning', 'critical'].map(state => checks.topics.inState(state)),
    ]
  }

  #storedInstances(service: string): readonly Instance[] {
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
