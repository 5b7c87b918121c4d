import type { DeniedSyncEntry, NodeContents, SyncRequest, SyncTarget } from '../../catalog/index.js'
import { sameData } from '../../lib/data/plain-data.js'
import { SyncCauses } from './causes.js'
import type { SyncDenials } from './denial-log.js'
import type { EntryTokens } from './entry-tokens.js'
import { localChanges, type LocalChangesDeps } from './local-changes.js'
import { writeInOrder } from './ordered-write.js'
import { PublishedChecks } from './published-checks.js'
import { isUnknownToken } from './write.js'

interface UnitWriterDeps extends LocalChangesDeps {
  readonly target: SyncTarget
  readonly tokens: EntryTokens
  readonly denials: SyncDenials
}

type Entry = Pick<DeniedSyncEntry, 'kind' | 'id'>

/** The sync's access to the catalog. It treats a service and its checks as one unit. */
export class UnitWriter {
  readonly published = new PublishedChecks()
  readonly #deps: UnitWriterDeps
  readonly #causes: SyncCauses
  readonly #retained = new Set<string>()

  constructor(deps: UnitWriterDeps) {
    this.#deps = deps
    this.#causes = new SyncCauses(deps.local)
  }

  /** The removed checks that stay in the catalog, because a change of their service was denied. */
  get retained(): readonly Entry[] {
    return [...this.#retained].map(id => ({ kind: 'check', id }))
  }

  /** Reads this node's entries. An invalid token sees nothing. */
  async read(): Promise<NodeContents> {
    const { target, node, tokens } = this.#deps
    try {
      const remote = await target.read(node().node, tokens.agent)
      this.published.onRead(remote)
      return remote
    } catch (error) {
      if (!isUnknownToken(error)) throw error
      return { node: undefined, services: [], checks: [], leftOut: true }
    }
  }

  /**
   * Returns the request for the changed entries and for whatever else their units still have to sync. A service brings
   * all its checks, because the catalog may have lost them.
   */
  async requestFor(changedServices: ReadonlySet<string>, changedChecks: ReadonlySet<string>): Promise<SyncRequest> {
    const { local } = this.#deps
    const services = new Set(changedServices)
    const checks = new Set(changedChecks)
    this.#addUnsynced(services, checks)
    const withOldTags = new Set<string>()
    for (const serviceId of services)
      for (const { id, serviceTags } of local.checksOfService(serviceId)) {
        if (!checks.has(id) && !sameData(serviceTags, local.services().get(serviceId)?.definition.tags))
          withOldTags.add(id)
        checks.add(id)
      }
    const request = localChanges(this.#deps, services, checks)
    if (withOldTags.size === 0) return request
    // As in Consul, an unchanged check keeps its copy of the previous tags, so it is written only if it is missing.
    const skipped = new Set((await this.read()).checks.map(({ id }) => id).filter(id => withOldTags.has(id)))
    return { ...request, put: { ...request.put, checks: request.put.checks.filter(({ id }) => !skipped.has(id)) } }
  }

  /**
   * Returns the denied entries.
   * @param withNode whether the node's own entry has to be written
   */
  async write(changes: SyncRequest, withNode: boolean): Promise<readonly DeniedSyncEntry[]> {
    const { target, tokens, denials } = this.#deps
    const { put, remove } = changes
    let denied: readonly DeniedSyncEntry[] = []
    await this.#causes.send<Entry>(async causes => {
      const context = { target, tokens, causes, published: this.published, wholeServices: this.#wholeServices }
      const outcome = await writeInOrder(context, changes, withNode)
      for (const { id } of put.checks) this.#retained.delete(id)
      for (const id of remove.checks) this.#retained.delete(id)
      for (const id of outcome.retained) this.#retained.add(id)
      denied = outcome.denied
      return [...denied, ...this.retained]
    }, denials.notIn(changes))
    tokens.onRemovalsSent({ ...remove, checks: remove.checks.filter(id => !this.#retained.has(id)) })
    return denied
  }

  readonly #wholeServices = (ids: readonly string[]): SyncRequest => {
    const { local } = this.#deps
    const services = ids.filter(id => local.services().has(id))
    const checks = services.flatMap(id => local.checksOfService(id)).map(({ id }) => id)
    return localChanges(this.#deps, new Set(services), new Set(checks))
  }

  /** Adds the denied and retained entries of the same units. A check that moves belongs to two units. */
  #addUnsynced(services: Set<string>, checks: Set<string>): void {
    const { local, denials } = this.#deps
    const unsynced = [...denials.all, ...this.retained].filter(({ kind }) => kind !== 'node')
    if (unsynced.length === 0) return
    const ownersOf = (id: string): readonly string[] =>
      [local.checks().get(id), this.published.get(id)].flatMap(check => check?.serviceId ?? [])
    const units = new Set([...services, ...[...checks].flatMap(ownersOf)])
    for (let size = 0; size < units.size;) {
      size = units.size
      for (const { kind, id } of unsynced) {
        const [owners, ids] = kind === 'service' ? [[id], services] : [ownersOf(id), checks]
        if (!owners.some(owner => units.has(owner))) continue
        ids.add(id)
        for (const owner of owners) units.add(owner)
      }
    }
  }
}
