import { sameData } from '../../lib/data/plain-data.js'
import type { StoreChange } from '../../store/index.js'
import { canonicalAddress } from '../address.js'
import { Index } from '../bucket.js'
import { decodeService } from '../entry-codec.js'
import { serviceKey } from '../keys.js'
import { pair } from '../order.js'
import type { Topic, Topics, TopicFamily, TouchedTopics } from '../topics.js'
import type { Service } from '../types.js'
import { RemovedServices, type RemovedService } from './removed-services.js'
import { RowStore } from './row-store.js'
import { ServiceNames, type NamedTags } from './service-names.js'
import type { Table } from './table.js'

export interface ServiceReads {
  get(node: string, id: string): Service | undefined
  /** Looks a service up by its store key. */
  withKey(key: string): Service | undefined
  ofNode(node: string): readonly Service[]
  /** Returns the services with this service address, for PTR queries. */
  at(address: string): readonly Service[]
  /** Returns the union of tags for each service name, as in `/v1/catalog/services`. */
  names(): readonly NamedTags[]
  /** Returns the names in use that equal this one ignoring case, which DNS cannot distinguish. */
  spellings(name: string): readonly string[]
  /** Returns the services that lost their last instance within the last hour. */
  removed(): readonly RemovedService[]
  readonly topics: {
    /** Only the names and tags of all services. */
    names(): Topic
    /** Every instance, without its checks. Clients watch the list of services to learn of changed instances. */
    instances(): Topic
    /** Every instance and every node. */
    instancesAndNodes(): Topic
  }
}

/** Service instances, indexed by node, name and address. */
export class ServiceTable implements Table<ServiceReads>, ServiceReads {
  readonly prefix = 'service'
  readonly reads: ServiceReads = this
  readonly topics: ServiceReads['topics'] = {
    names: () => this.#registry.table('services'),
    instances: () => this.#registry.table('instances'),
    instancesAndNodes: () => this.#registry.table('instances-and-nodes'),
  }
  /** Topics `service:<name>`. */
  readonly byNameTopics: TopicFamily
  /** Topics `node:<name>`; held here because the node table is built on this one. */
  readonly byNodeTopics: TopicFamily
  readonly #names = new ServiceNames()
  readonly #rows = new RowStore<Service>(decodeService, service => pair(service.node.toLowerCase(), service.id))
  readonly #byName = new Index<Service>()
  readonly #byNode = new Index<Service>()
  readonly #byAddress = new Index<Service>()
  readonly #registry: Topics
  #removed: RemovedServices

  constructor(registry: Topics, nodeExists: (node: string) => boolean) {
    this.#registry = registry
    this.#removed = new RemovedServices(registry.clock)
    this.byNameTopics = registry.family('service', name => this.#byName.has(name))
    this.byNodeTopics = registry.family('node', nodeExists)
  }

  get(node: string, id: string): Service | undefined {
    return this.#rows.get(serviceKey(node, id))
  }
  withKey(key: string): Service | undefined {
    return this.#rows.get(key)
  }
  ofNode(node: string): readonly Service[] {
    return this.#byNode.values(node.toLowerCase())
  }
  names(): readonly NamedTags[] {
    return this.#names.list()
  }
  spellings(name: string): readonly string[] {
    return this.#names.spellings(name)
  }
  removed(): readonly RemovedService[] {
    return this.#removed.list().filter(({ name }) => !this.#byName.has(name.toLowerCase()))
  }
  /** `name` must be lowercase. */
  named(name: string): readonly Service[] {
    return this.#byName.values(name)
  }
  at(address: string): readonly Service[] {
    return this.#byAddress.values(canonicalAddress(address))
  }

  /** Marks every instance on a node after the node or a node check changed. */
  touchNode(node: string, touched: TouchedTopics): void {
    for (const service of this.#byNode.unordered(node)) this.touchHealth(service, touched)
  }

  /** Marks an instance whose node or checks changed. */
  touchHealth(service: Service, touched: TouchedTopics): void {
    touched.add(this.byNameTopics, service.name.toLowerCase())
    touched.instances.add(service)
  }

  apply(change: StoreChange, touched: TouchedTopics): void {
    this.#rows.apply(change, replaced => {
      this.#byName.replace(replaced, ({ name }) => name.toLowerCase())
      this.#byNode.replace(replaced, ({ node }) => node.toLowerCase())
      this.#byAddress.replace(replaced, ({ address }) => (address === '' ? undefined : canonicalAddress(address)))
      const before = replaced.before?.value
      if (before !== undefined && !this.#byName.has(before.name.toLowerCase())) this.#removed.add(before, touched.at)
      this.#touch(before, replaced.after?.value, touched)
    })
  }

  takeOver(previous: ServiceTable): void {
    this.#removed = previous.#removed
  }

  #touch(before: Service | undefined, after: Service | undefined, touched: TouchedTopics): void {
    touched.add(this.#registry.tables, 'instances')
    touched.add(this.#registry.tables, 'instances-and-nodes')
    const hasSameName = before?.name === after?.name
    if (before !== undefined && !(hasSameName && before.node === after?.node)) this.#touchInstance(before, touched)
    if (after !== undefined) this.#touchInstance(after, touched)
    if (!hasSameName || !sameData(before?.tags, after?.tags)) this.#names.replace(before, after)
  }

  #touchInstance({ name, node }: Service, touched: TouchedTopics): void {
    touched.add(this.byNameTopics, name.toLowerCase())
    touched.add(this.byNodeTopics, node.toLowerCase())
  }

  settle(touched: TouchedTopics): void {
    if (this.#names.settle()) touched.add(this.#registry.tables, 'services')
  }
}
