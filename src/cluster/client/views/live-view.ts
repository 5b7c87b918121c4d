import { AclFilter } from '../../../policy/index.js'
import type { AclAuthorizer } from '../../../model/acl/access.js'
import type { CatalogReads, Topic } from '../../../catalog/index.js'
import { digestOfRows, isExact, type ViewId } from './view-messages.js'
import { changeLine, difference, rowsOf, topicOf, snapshotLine, type EncodedRows } from './view-rows.js'

/*
 * A view's version is 0 before its first build and grows by one with each change.
 */

/** The ACL resources whose rules filter a view. */
export const viewResources = ['node', 'service'] as const

/** Maximum changes retained for readers that are more than one change behind. */
const maxChanges = 16

/** An encoded change that leads from `version` to the next one. */
interface EncodedChange {
  readonly version: number
  readonly line: Buffer
}

/**
 * The server side of a view, shared by all streams that watch it. The rows, the full snapshot line and the change line
 * are each built once per version, regardless of the number of streams.
 */
export class LiveView {
  readonly id: ViewId
  readonly #authorizer: AclAuthorizer | undefined
  #isFiltered = false
  #rows: EncodedRows = new Map()
  #index = 0
  #version = 0
  #snapshot: Buffer | undefined
  #digest: string | undefined
  #changes: EncodedChange[] = []

  /** @param authorizer filters the view's entries; undefined if ACLs are disabled */
  constructor(id: ViewId, authorizer: AclAuthorizer | undefined) {
    this.id = id
    this.#authorizer = authorizer
  }

  /** The catalog index (as in `X-Consul-Index`) at which the current version was built. */
  get index(): number {
    return this.#index
  }
  get version(): number {
    return this.#version
  }

  get digest(): string {
    return (this.#digest ??= digestOfRows(this.#rows.values()))
  }

  /** Rebuilds the view from the catalog. Returns its topic: the handle with which to wait for the next change. */
  build(catalog: CatalogReads): Topic {
    const topic = topicOf(catalog, this.id)
    const aclFilter = new AclFilter(this.#authorizer, viewResources)
    const rows = rowsOf(catalog, this.id, aclFilter)
    const { put, remove } = difference(this.#rows, rows)
    // HTTP API views (`isExact`) report the catalog index, so for them a new index is a change even with the same rows.
    const hasChanged =
      (isExact(this.id.kind) && topic.index !== this.#index) || aclFilter.hasFiltered !== this.#isFiltered
    this.#isFiltered = aclFilter.hasFiltered
    if (this.#version > 0 && put.length + remove.length === 0 && !hasChanged) return topic
    if (this.#version > 0) {
      const line = changeLine(this.id, this.#index, topic.index, { put, remove }, this.#isFiltered)
      this.#changes.push({ version: this.#version, line })
      this.#trimChanges()
    }
    this.#rows = rows
    this.#index = topic.index
    this.#version++
    this.#snapshot = this.#digest = undefined
    return topic
  }

  /**
   * Returns the lines that bring a reader from `version` (0: empty) up to date: the changes if they are retained,
   * otherwise the full snapshot.
   */
  linesAfter(version: number): readonly Buffer[] {
    if (version === this.#version) return []
    const first = version === 0 ? -1 : this.#changes.findIndex(change => change.version === version)
    if (first >= 0) return this.#changes.slice(first).map(({ line }) => line)
    this.#snapshot ??= snapshotLine(this.id, this.#index, this.#rows, this.#isFiltered)
    return [this.#snapshot]
  }

  /** Retains only the newest changes, up to about half the size of all rows. */
  #trimChanges(): void {
    let budget = 1024
    for (const text of this.#rows.values()) budget += text.length / 2
    const newestFirst = this.#changes.slice(-maxChanges).reverse()
    const fitting = newestFirst.findIndex(({ line }) => (budget -= line.length) < 0)
    this.#changes = (fitting < 0 ? newestFirst : newestFirst.slice(0, fitting)).reverse()
  }
}
