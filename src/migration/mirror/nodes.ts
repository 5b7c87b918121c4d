import { isLocalNode, mirrorNode, releaseNode, type Catalog } from '../../catalog/index.js'
import { runInSlices, visiting, nextSlice } from '../../lib/async/in-slices.js'
import { mapConcurrently } from '../../lib/async/map-concurrently.js'
import { text } from '../../lib/json/lenient.js'
import { objectsOf, type Fields } from '../../lib/data/plain-data.js'
import { errorCode, errorMessage } from '../../lib/errors.js'
import { hours } from '../../lib/time/duration.js'
import type { ConsulSnapshot } from '../cache/consul-cache.js'
import { exporterOf, isExportedCopy } from '../export/mark.js'
import { mirrorCause } from './cause.js'
import type { ConsulApi } from './consul-client.js'
import { mirrorRequest } from './node-request.js'
import {
  filterExisting,
  unlistedNode,
  unlistedService,
  type InvalidEntry,
  type RoundResult,
  type Unlisted,
} from './unlisted.js'
import type { Revision } from '../../store/index.js'

interface NodeMirrorDeps {
  readonly catalog: Catalog
  readonly source: ConsulApi
  readonly onOwnCopies: (count: number) => void
}

/** The outcome of copying a node. */
interface CopiedNode {
  /** The node's index in this catalog afterwards, which a restore or a muster agent of that name would change. */
  readonly index: number
  /** The services that Consul has, but hides from the token. */
  readonly hidden: readonly Unlisted[]
  readonly invalid: readonly InvalidEntry[]
}

/** Concurrent commits share a flush to disk. */
const concurrentNodes = 16
/** Consul accepts some nodes that muster rejects, and such a node must not hold up the others. */
const invalidCodes: readonly unknown[] = ['REGISTER_INVALID', 'CATALOG_NAME_TOO_LONG', 'STORE_TOO_LARGE']

/** Makes the mirrored nodes equal to Consul's. Only the nodes that have changed on either side are compared. */
export class NodeMirror {
  readonly #deps: NodeMirrorDeps
  readonly #copied = new WeakMap<Fields, CopiedNode>()
  /** The index of this catalog's nodes when the last round started. */
  #nodesIndex: Revision
  /** The nodes that Consul has, but hides from the token. Their copies remain. */
  #hiddenNodes: ReadonlySet<string> = new Set()
  #fullReads: number | undefined

  constructor(deps: NodeMirrorDeps) {
    this.#deps = deps
    this.#nodesIndex = deps.catalog.nodes.topics.all().index
  }

  async copy({ nodes, fullReads }: ConsulSnapshot, closed: AbortSignal): Promise<RoundResult> {
    const { catalog, onOwnCopies } = this.#deps
    const isFullRead = fullReads !== this.#fullReads
    this.#nodesIndex = catalog.nodes.topics.all().index
    const copies: Fields[] = []
    const remote: Fields[] = []
    const changed: Fields[] = []
    await runInSlices(
      visiting(nodes, ([key, node]) => {
        if (isExportedCopy(node)) copies.push(node)
        else if (!isLocalNode(catalog, key)) {
          remote.push(node)
          const copied = this.#copied.get(node)
          if (copied?.index !== this.#indexOf(key) || (isFullRead && copied.hidden.length > 0)) changed.push(node)
        }
      }),
    )
    onOwnCopies(copies.filter(node => exporterOf(node) === catalog.clusterId.get()).length)
    // Another muster cluster may have taken over a node that is mirrored here.
    await this.#remove(copies.map(({ Node }) => text(Node)))
    await this.#copyAll(changed, closed)
    if (isFullRead) this.#hiddenNodes = new Set()
    await this.#removeUnlisted(nodes, closed)
    this.#fullReads = fullReads
    const outcomes = remote.flatMap(node => this.#copied.get(node) ?? [])
    return {
      counts: { objects: remote.length, left: nodes.size - copies.length - remote.length },
      hidden: [...outcomes.flatMap(({ hidden }) => hidden), ...[...this.#hiddenNodes].map(unlistedNode)],
      invalid: outcomes.flatMap(({ invalid }) => invalid),
    }
  }

  /** A restore may replace the copies, and a muster agent may leave after its machine has started a Consul agent. */
  async untilLocalChange(signal: AbortSignal): Promise<void> {
    const { catalog } = this.#deps
    await catalog.wait(catalog.nodes.topics.all(), this.#nodesIndex, hours(1), signal)
  }

  /** After an error, it waits for the writes in flight, which could otherwise overwrite those of the next round. */
  async #copyAll(nodes: readonly Fields[], closed: AbortSignal): Promise<void> {
    const errors: unknown[] = []
    await mapConcurrently(nodes, concurrentNodes, async node => {
      if (errors.length === 0 && !closed.aborted)
        await this.#copyNode(node, closed).catch((error: unknown) => errors.push(error))
    })
    closed.throwIfAborted()
    if (errors.length > 0) throw errors[0]
  }

  async #copyNode(node: Fields, closed: AbortSignal): Promise<void> {
    const { catalog, source } = this.#deps
    await nextSlice('mirror')
    const name = text(node.Node)
    const listed = new Set(objectsOf(node.Services).map(({ ID }) => text(ID)))
    const gone = catalog.services.ofNode(name).filter(({ id }) => !listed.has(id))
    const hidden = await filterExisting(
      source,
      gone.map(({ id }) => ({ id, ...unlistedService(name, id) })),
      closed,
    )
    const invalid = await this.#write(node, new Set(hidden.map(({ id }) => id))).catch((error: unknown) => {
      if (!invalidCodes.includes(errorCode(error))) throw error
      return [{ name, reason: errorMessage(error) }]
    })
    this.#copied.set(node, { index: this.#indexOf(name), hidden, invalid })
  }

  async #write(node: Fields, retained: ReadonlySet<string>): Promise<readonly InvalidEntry[]> {
    const { catalog, source } = this.#deps
    const { request, invalid } = mirrorRequest(node, source.address, catalog, retained)
    while (!(await catalog.execute(mirrorNode(request), mirrorCause)).result.complete) await nextSlice('mirror')
    return invalid
  }

  async #removeUnlisted(listed: ConsulSnapshot['nodes'], closed: AbortSignal): Promise<void> {
    const { catalog, source } = this.#deps
    const unlisted = catalog.nodes
      .all()
      .filter(({ node, origin }) => origin !== undefined && !listed.has(node.toLowerCase()))
      .flatMap(({ node }) => (this.#hiddenNodes.has(node) ? [] : node))
    const hidden = await filterExisting(source, unlisted.map(unlistedNode), closed)
    this.#hiddenNodes = new Set([...this.#hiddenNodes, ...hidden.map(({ name }) => name)])
    await this.#remove(unlisted.filter(name => !this.#hiddenNodes.has(name)))
  }

  async #remove(names: readonly string[]): Promise<void> {
    const { catalog } = this.#deps
    const mirrored = names.filter(name => catalog.nodes.find(name)?.origin !== undefined)
    await mapConcurrently(mirrored, concurrentNodes, name => catalog.execute(releaseNode(name, true), mirrorCause))
  }

  #indexOf(name: string): number {
    return this.#deps.catalog.nodes.topics.one(name).index
  }
}
