import { sameData } from '../../lib/data/plain-data.js'
import { canonicalAddress } from '../address.js'
import type { Replaced } from '../bucket.js'
import { decodeService } from '../entry-codec.js'
import { serviceKey } from '../keys.js'
import { pair } from '../order.js'
import type { Topics, TopicFamily, TouchedTopics } from '../topics.js'
import type { Service } from '../types.js'
import { RemovedServices, type RemovedService } from './removed-services.js'
import { ServiceNames, type NamedTags } from './service-names.js'
import { RowTable, unlessEmpty } from './row-table.js'

/** Service instances, indexed by node, name and address. */
export class ServiceTable extends RowTable<Service> {
  override readonly topics = {
    /** Every instance, without its checks. Clients watch the list of services to learn of changed instances. */
    all: () => this.tableTopic(),
    /** Only the names and tags of all services. */
    names: () => this.registry.table('services'),
    /** Every instance and every node. */
    instancesAndNodes: () => this.registry.table('instances-and-nodes'),
  }
  readonly byNameTopics = this.registry.family('service', name => this.#byName.has(name))
  /** Topics `node:<name>`; held here because the node table is built on this one. */
  readonly byNodeTopics: TopicFamily
  readonly #names = new ServiceNames()
  readonly #byName = this.index(({ name }) => [name.toLowerCase()])
  readonly #byNode = this.index(({ node }) => [node.toLowerCase()])
  readonly #byAddress = this.index(({ address }) => unlessEmpty(address).map(canonicalAddress))
  #removed = new RemovedServices(this.registry.clock)

  constructor(registry: Topics, nodeExists: (node: string) => boolean) {
    super(registry, {
      prefix: 'service',
      topic: 'instances',
      decode: decodeService,
      order: ({ node, id }) => pair(node.toLowerCase(), id),
    })
    this.byNodeTopics = registry.family('node', nodeExists)
  }

  get(node: string, id: string): Service | undefined {
    return this.withKey(serviceKey(node, id))
  }
  ofNode(node: string): readonly Service[] {
    return this.#byNode.values(node.toLowerCase())
  }
  /** Returns the union of tags for each service name, as in `/v1/catalog/services`. */
  names(): readonly NamedTags[] {
    return this.#names.list()
  }
  /** Returns the names in use that equal this one ignoring case, which DNS cannot distinguish. */
  spellings(name: string): readonly string[] {
    return this.#names.spellings(name)
  }
  /** Returns the services that lost their last instance within the last hour. */
  removed(): readonly RemovedService[] {
    return this.#removed.list().filter(({ name }) => !this.#byName.has(name.toLowerCase()))
  }
  /** `name` must be lowercase. */
  named(name: string): readonly Service[] {
    return this.#byName.values(name)
  }
  /** Returns the services with this service address, for PTR queries. */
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

  protected override onReplaced(replaced: Replaced<Service>, touched: TouchedTopics): void {
    super.onReplaced(replaced, touched)
    const before = replaced.before?.value
    if (before !== undefined && !this.#byName.has(before.name.toLowerCase())) this.#removed.add(before, touched.at)
    this.#touch(before, replaced.after?.value, touched)
  }

  takeOver(previous: ServiceTable): void {
    this.#removed = previous.#removed
  }

  #touch(before: Service | undefined, after: Service | undefined, touched: TouchedTopics): void {
    touched.add(this.registry.tables, 'instances-and-nodes')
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
    if (this.#names.settle()) touched.add(this.registry.tables, 'services')
  }
}
