import { canonicalAddress } from '../address.js'
import type { Replaced } from '../bucket.js'
import { decodeNode } from '../entry-codec.js'
import { nodeKey } from '../keys.js'
import { compareText } from '../../lib/text/text-order.js'
import { parentDomains } from '../parent-domains.js'
import type { Topic, Topics, TouchedTopics } from '../topics.js'
import type { Node } from '../types.js'
import type { ServiceTable } from './services.js'
import { lowerBound } from '../../lib/data/sorted-keys.js'
import { RowTable, unlessEmpty } from './row-table.js'

const minIdPrefix = 2

const idLength = 36

const isIdLike = (text: string): boolean =>
  text.length <= idLength && text.replaceAll('-', '').length >= minIdPrefix && /^[0-9a-f-]+$/i.test(text)

/** Nodes, indexed by name, ID and address. */
export class NodeTable extends RowTable<Node> {
  override readonly topics = {
    all: () => this.tableTopic(),
    /** Covers one node with its services and checks. */
    one: (nameOrId: string) => this.#topicOf(nameOrId),
  }
  readonly #byId = this.index(({ id }) => unlessEmpty(id.toLowerCase()))
  readonly #byAddress = this.index(({ address, taggedAddresses }) =>
    [address, ...Object.values(taggedAddresses ?? {})].filter(one => one !== '').map(canonicalAddress),
  )
  readonly #byDomain = this.index(({ node }) => parentDomains(node))
  /** IDs, by lowercase name, of nodes whose topic was requested by ID since they last changed. */
  #watchedById = new Map<string, string>()
  /** Lengths of requested IDs and prefixes that matched no single node. Usually empty. */
  #missedLengths = new Set<number>()
  #ids: readonly string[] | undefined
  readonly #services: ServiceTable

  constructor(registry: Topics, services: ServiceTable) {
    super(registry, { prefix: 'node', topic: 'nodes', decode: decodeNode, order: ({ node }) => node.toLowerCase() })
    this.#services = services
  }

  /** Looks up a node by name only. */
  named(name: string): Node | undefined {
    return this.withKey(nodeKey(name))
  }
  /** Looks up a node by its full ID, even if another node has that ID as its name. */
  withId(id: string): Node | undefined {
    return this.#byId.values(id.toLowerCase())[0]
  }
  /** Returns the nodes with this address or tagged address, for PTR queries. */
  at(address: string): readonly Node[] {
    return this.#byAddress.values(canonicalAddress(address))
  }
  /** Nodes whose name ends in a dot and this domain. */
  below(domain: string): readonly Node[] {
    return this.#byDomain.values(domain.toLowerCase())
  }

  /** Looks up a node by name, full ID or unique ID prefix (at least 2 hex digits). */
  find(nameOrId: string): Node | undefined {
    return this.named(nameOrId) ?? (isIdLike(nameOrId) ? this.#findByIdPrefix(nameOrId.toLowerCase()) : undefined)
  }

  protected override onReplaced(replaced: Replaced<Node>, touched: TouchedTopics): void {
    super.onReplaced(replaced, touched)
    this.#ids = undefined
    if (replaced.before !== undefined) this.#watchedById.delete(replaced.before.value.node.toLowerCase())
    this.#touch(replaced.before?.value, replaced.after?.value, touched)
  }

  takeOver(previous: NodeTable): void {
    this.#watchedById = previous.#watchedById
    this.#missedLengths = previous.#missedLengths
  }

  #topicOf(nameOrId: string): Topic {
    const topics = this.#services.byNodeTopics
    const found = this.find(nameOrId)
    if (found !== undefined) {
      const name = found.node.toLowerCase()
      if (name !== nameOrId.toLowerCase()) this.#watchedById.set(name, found.id.toLowerCase())
      return this.registry.of(topics, name)
    }
    if (!isIdLike(nameOrId)) return this.registry.of(topics, nameOrId.toLowerCase())
    this.#missedLengths.add(nameOrId.length)
    // Readers by ID have seen the index of the node that had the ID. Start at the last change of any node, so that the
    // index never goes backward.
    return this.registry.of(topics, nameOrId.toLowerCase(), this.topics.all().index)
  }

  #findByIdPrefix(prefix: string): Node | undefined {
    const [exactly] = this.#byId.values(prefix)
    // The sorted ID list is rebuilt after every node change, so avoid it for full IDs.
    if (exactly !== undefined || prefix.length === idLength) return exactly
    this.#ids ??= [...this.#byId.names()].sort(compareText)
    const first = lowerBound(this.#ids, prefix)
    const id = this.#ids[first]
    if (id?.startsWith(prefix) !== true) return undefined
    if (this.#ids[first + 1]?.startsWith(prefix) === true) return undefined
    return this.#byId.values(id)[0]
  }

  #touch(before: Node | undefined, after: Node | undefined, touched: TouchedTopics): void {
    const name = (after ?? before)?.node.toLowerCase() ?? ''
    touched.add(this.#services.byNodeTopics, name)
    this.#services.touchNode(name, touched)
    touched.add(this.registry.tables, 'instances-and-nodes')
    if (before?.id !== after?.id)
      for (const node of [before, after]) this.#touchId(node?.id.toLowerCase() ?? '', touched)
    // Until a node named "db1" existed, that name resolved to the node with that ID prefix.
    if (before === undefined && isIdLike(name))
      for (const [other, id] of this.#watchedById)
        if (id.startsWith(name)) touched.add(this.#services.byNodeTopics, other)
  }

  /** Marks the topics of readers waiting on an ID or prefix that matched no node or several. */
  #touchId(id: string, touched: TouchedTopics): void {
    for (const length of this.#missedLengths) {
      const prefix = id.slice(0, length)
      if (this.#services.byNodeTopics.find(prefix) !== undefined) touched.add(this.#services.byNodeTopics, prefix)
    }
  }
}
