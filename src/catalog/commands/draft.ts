import { MusterError } from '../../lib/errors.js'
import { sameName } from '../../lib/text/same-name.js'
import { withMaps } from '../../model/catalog/with-maps.js'
import type { Condition, Revision } from '../../store/index.js'
import type { CatalogCommand, CatalogReads } from '../api.js'
import { encodeCheck, encodeNode, encodeService } from '../entry-codec.js'
import { noValue, withoutRevisions } from '../fields.js'
import {
  checkKey,
  checksRange,
  coordinateKey,
  nodeIdKey,
  nodeKey,
  nodeSessionsRange,
  serviceKey,
  servicesRange,
} from '../keys.js'
import { nodeNamed } from '../named-node.js'
import { tracksSession } from '../sessions/session-checks.js'
import { isDeclaredNode } from './declared/origin.js'
import type { SessionData } from '../sessions/types.js'
import type { Check, CheckData, Node, NodeData, Service, ServiceData } from '../types.js'
import { invalidateSession } from './invalidate-session.js'
import { KeyDraft } from './kv/key-draft.js'
import { storedCheckFields, type StoredCheck } from '../../model/catalog/check-fields.js'
import { nodeFields } from '../../model/catalog/node-fields.js'
import { serviceFields } from '../../model/catalog/service-fields.js'

/**
 * Builds a transaction on nodes, services and checks, including the sessions that it invalidates. Omits writes that
 * change nothing. Conditions cover only what the plan relied on, so writers of different services on one node do not
 * conflict.
 */
export class CatalogDraft extends KeyDraft {
  readonly #services = new Map<string, ServiceData>()
  readonly #checks = new Map<string, CheckData>()
  #bytes = 0

  /** Approximate size of the service and check values written. */
  get bytes(): number {
    return this.#bytes
  }

  /** Writes a node if it differs from the stored node with that name. */
  putNode(data: NodeData): void {
    const existing = this.nodeNamed(data.node)
    const key = nodeKey(data.node)
    if (existing !== undefined && nodeFields.equal(existing, data) && !this.writes.deletes(key)) {
      this.requireNode(existing.node)
      return
    }
    this.when.set(
      key,
      existing === undefined ? { test: 'absent', key } : { test: 'unmodified', key, modified: existing.modified },
    )
    this.writes.add({ kind: 'put', key, value: encodeNode(data) })
    if (data.id === '') return
    if (existing !== undefined && sameName(existing.id, data.id)) {
      this.auxiliary.delete(nodeIdKey(data.id))
      return
    }
    if (existing !== undefined) this.releaseNodeId(existing.id)
    this.claimNodeId(data.id)
  }

  /** If two servers give an ID to different nodes or enrollments at the same time, one transaction conflicts. */
  claimNodeId(id: string): void {
    const guard = nodeIdKey(id)
    this.requireGuardUnchanged(guard)
    this.auxiliary.set(guard, { kind: 'put', key: guard, value: noValue })
  }

  releaseNodeId(id: string): void {
    const key = nodeIdKey(id)
    if (id !== '' && this.state.guards.get(key) !== undefined) this.auxiliary.set(key, { kind: 'delete', key })
  }

  /** Requires that the node still exists at commit, even if modified. */
  requireNode(node: string): void {
    const key = nodeKey(node)
    if (!this.when.has(key)) this.when.set(key, { test: 'present', key })
  }

  /** Writes a service if it differs. Its node must exist or be part of this draft. */
  putService(data: ServiceData): void {
    const key = serviceKey(data.node, data.id)
    this.#services.set(key, data)
    const existing = this.state.services.get(data.node, data.id)
    const isSame = existing !== undefined && (serviceFields.equal(existing, data) || this.#isAsDeclared(existing, data))
    this.#putIfChanged(key, existing, isSame, () => encodeService(data), data)
  }

  /** A file yields empty maps, which the API shows as null. */
  #isAsDeclared(existing: ServiceData, data: ServiceData): boolean {
    return isDeclaredNode(this.state, data.node) && serviceFields.equal(withMaps(existing), withMaps(data))
  }

  /**
   * Writes a check if it differs, copying its service's name and tags from this draft or else from the catalog.
   * @throws MusterError CATALOG_MISSING_SERVICE
   */
  putCheck(data: CheckData): void {
    const owner = data.serviceId === '' ? undefined : this.#ownerOf(data)
    const key = checkKey(data.node, data.id)
    this.#checks.set(key, data)
    const existing = this.state.checks.get(data.node, data.id)
    const since = existing?.status === data.status ? (existing.since ?? data.since) : data.since
    const ofService = { serviceName: owner?.service.name ?? '', serviceTags: owner?.service.tags ?? noTags }
    // Not a spread: with fields after a spread, V8 gives each check its own hidden class, which slows down every
    // reader.
    const stored: StoredCheck = Object.assign({}, data, ofService, since === undefined ? undefined : { since })
    if (stored.status === 'critical') this.invalidateSessionsOf(data.node, data.id)
    // `since` changes only with the status.
    const isSame = existing !== undefined && storedCheckFields.equal(existing, stored, ['since'])
    const written = this.#putIfChanged(key, existing, isSame, () => encodeCheck(stored))
    if (written && owner?.condition !== undefined) this.when.set(owner.key, owner.condition)
  }

  /** Sets the status of the checks that track a session. */
  updateSessionChecks(session: SessionData, status: 'passing' | 'critical'): void {
    const output = `Session '${session.id}' ${status === 'passing' ? 'in force' : 'is invalid'}`
    for (const stored of this.state.checks.ofNode(session.node)) {
      if (!tracksSession(stored, session)) continue
      const key = checkKey(stored.node, stored.id)
      const { since: _since, ...check } = this.#checks.get(key) ?? withoutRevisions(stored)
      if (this.deletes(key) || !tracksSession(check, session)) continue
      this.requireCheckUnchanged(stored)
      this.putCheck({ ...check, status, output })
    }
  }

  /** Requires that the check is unmodified at commit. */
  requireCheckUnchanged(check: Check): void {
    const key = checkKey(check.node, check.id)
    this.when.set(key, { test: 'unmodified', key, modified: check.modified })
  }

  /**
   * Deletes a node, provided it is unmodified, with its services, checks and sessions, including any added
   * concurrently.
   */
  deleteNode(node: Node): void {
    const key = nodeKey(node.node)
    this.when.set(key, { test: 'unmodified', key, modified: node.modified })
    this.delete(key)
    this.releaseNodeId(node.id)
    this.deleteContents(node.node)
  }

  /** Deletes everything registered under a node name, whether or not the node exists. */
  deleteContents(node: string): void {
    const services = this.state.services.ofNode(node).map(({ id }) => serviceKey(node, id))
    const checks = this.state.checks.ofNode(node).map(({ id }) => checkKey(node, id))
    for (const session of this.state.sessions.ofNode(node)) invalidateSession(this, session)
    if (this.nodeNamed(node) === undefined && services.length + checks.length === 0) return
    this.deleteRange(servicesRange(node), services)
    this.deleteRange(checksRange(node), checks)
    // Delete the coordinate even if this state shows none: another server may have just written one.
    this.auxiliary.set(coordinateKey(node), { kind: 'delete', key: coordinateKey(node) })
    this.requireNoWrites(nodeSessionsRange(node))
  }

  /** Deletes a service and the checks that `shouldDelete` selects (all by default). */
  deleteService(service: Service, shouldDelete: (check: Check) => boolean = () => true): void {
    this.delete(serviceKey(service.node, service.id))
    // Fail if another server adds a check to the service at the same time: it would refer to a deleted service.
    this.requireNoWrites(checksRange(service.node))
    for (const check of this.state.checks.ofInstance(service.node, service.id))
      if (shouldDelete(check)) this.deleteCheck(check)
  }

  deleteCheck(check: Check): void {
    this.invalidateSessionsOf(check.node, check.id)
    this.delete(checkKey(check.node, check.id))
  }

  /** Invalidates the sessions that depend on a check. */
  invalidateSessionsOf(node: string, checkId: string): void {
    for (const session of this.state.sessions.ofCheck(node, checkId)) invalidateSession(this, session)
    this.requireNoWrites(nodeSessionsRange(node))
  }

  /** Looks up a node by name only (case-insensitive), never by ID or ID prefix. */
  nodeNamed(name: string): Node | undefined {
    return nodeNamed(this.state, name)
  }

  /** Looks up a node by its full ID. */
  nodeWithId(id: string): Node | undefined {
    return this.state.nodes.withId(id)
  }

  /** Adds the write unless the entry is unchanged. Returns whether it was added. */
  #putIfChanged(
    key: string,
    existing: { readonly modified: Revision } | undefined,
    same: boolean,
    encode: () => Uint8Array,
    service?: ServiceData,
  ): boolean {
    this.unchanged.delete(key)
    // An entry that this draft deletes must be written even if it equals the stored one.
    if (existing === undefined || !same || this.writes.deletes(key)) {
      const value = encode()
      this.#bytes += value.length
      this.writes.add({ kind: 'put', key, value, service })
      return true
    }
    this.writes.drop(key)
    this.unchanged.set(key, { test: 'unmodified', key, modified: existing.modified })
    return false
  }

  /** Returns a check's service. If this draft does not write the service, `condition` requires it to be unmodified. */
  #ownerOf(check: CheckData): {
    readonly service: ServiceData
    readonly key: string
    readonly condition: Condition | undefined
  } {
    const key = serviceKey(check.node, check.serviceId)
    const drafted = this.#services.get(key)
    if (drafted !== undefined) return { service: drafted, key, condition: this.unchanged.get(key) }
    const existing = this.state.services.get(check.node, check.serviceId)
    if (existing === undefined) {
      throw new MusterError(
        'CATALOG_MISSING_SERVICE',
        `failed inserting check: Missing service registration on node "${check.node}"`,
        {
          hint: `check "${check.id}" belongs to service id "${check.serviceId}"; register that service on the node first, or in the same request`,
        },
      )
    }
    return { service: existing, key, condition: { test: 'unmodified', key, modified: existing.modified } }
  }
}

const noTags: readonly string[] = []

/**
 * Creates a command from a function that fills a draft and returns the result. A MusterError thrown by the function
 * rejects the command.
 */
export const drafted =
  <Result>(fill: (draft: CatalogDraft, state: CatalogReads) => Result): CatalogCommand<Result> =>
  state => {
    const draft = new CatalogDraft(state)
    try {
      return draft.plan(fill(draft, state))
    } catch (error) {
      if (error instanceof MusterError) return { rejection: error }
      throw error
    }
  }
