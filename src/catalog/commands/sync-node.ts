import { unrestrictedCaller } from '../../policy/index.js'
import { sliceSize, nextSlice } from '../../lib/async/in-slices.js'
import { MusterError } from '../../lib/errors.js'
import { grouped } from '../../lib/data/grouped.js'
import { sameName } from '../../lib/text/same-name.js'
import type { Revision } from '../../store/index.js'
import type { CatalogWrites, CatalogCommand } from '../api.js'
import { assertId } from '../keys.js'
import { nodeIdInUse } from '../../model/catalog/same-agent.js'
import type { Check, CheckData, NodeContents, NodeData, ServiceData } from '../types.js'
import { assertNodeNotDeclared } from './declared/origin.js'
import { drafted, type CatalogDraft } from './draft.js'
import { upsertNode } from './upsert-node.js'
import { SyncAuthorizer, type DeniedSyncEntry } from './sync-authorizer.js'
import { storedOutput } from '../../model/catalog/entry-limits.js'
import type { CauseSource } from '../../model/changes.js'
import type { EntryCauses } from '../changes/sync-cause.js'

/**
 * An agent's changes to its own node. `put` holds entries to write and `remove` the IDs to delete; other entries are
 * left alone. An ID in both is written. The `node` field of services and checks is ignored.
 */
export interface SyncRequest {
  readonly node: NodeData
  /** Do not update an existing node entry. */
  readonly skipNodeUpdate?: boolean | undefined
  readonly put: { readonly services: readonly ServiceData[]; readonly checks: readonly CheckData[] }
  readonly remove: { readonly services: readonly string[]; readonly checks: readonly string[] }
}

/**
 * Where an agent syncs to: the in-process catalog or remote servers. Both methods reject if it is unreachable, and with
 * ACL_NOT_FOUND for an unknown token. An empty token means none.
 */
export interface SyncTarget {
  /** Whether ACLs are disabled, so that no write is denied. */
  readonly allowsAll?: boolean
  /** Omits entries that the token cannot read. */
  read(node: string, token: string): Promise<NodeContents>
  /** Resolves when the changes are committed and visible, to the changes that were denied. */
  write(changes: SyncRequest, token: string, causes?: EntryCauses): Promise<readonly DeniedSyncEntry[]>
}

export interface SyncProgress {
  readonly writes: number
  /** False if a limit was reached. Repeat the request to continue. */
  readonly complete: boolean
  readonly denials: readonly DeniedSyncEntry[]
}

/** Limits for one sync transaction. Its last service may exceed them. */
export interface SyncLimits {
  readonly writes: number
  /** Counts values only. */
  readonly bytes: number
}

/** Enough for a large agent in one transaction, yet within the store's limits. */
const defaultLimits: SyncLimits = { writes: 20_000, bytes: 4 * 1024 * 1024 }

/**
 * Writes the entries that differ in one transaction, up to the limits. A service and its checks are always written
 * together, and node checks come first, so no reader sees a service without the checks that make it critical. Renaming
 * a service updates its checks, but a check's copy of the tags changes only when the check is written, as in Consul.
 */
export const syncNode = (
  request: SyncRequest,
  limits = defaultLimits,
  caller = unrestrictedCaller,
): CatalogCommand<SyncProgress> =>
  drafted(draft => {
    const authorizer = new SyncAuthorizer(draft.state, caller)
    const { denials } = authorizer
    const node = syncNodeEntry(draft, request, authorizer)
    if (node === undefined) return { writes: 0, complete: true, denials: withNodeEntries(request, denials) }
    for (const step of steps(draft, request, node, authorizer)) {
      if (draft.size >= limits.writes || draft.bytes >= limits.bytes)
        return { writes: draft.size, complete: false, denials }
      step()
    }
    return { writes: draft.size, complete: true, denials }
  })

/**
 * Runs {@link syncNode} until the whole request is written. Halves the limits if the store rejects a transaction as too
 * large.
 * @throws MusterError CLUSTER_ID_IN_USE if a member with another name or address has the node's ID
 */
export async function pushNode(
  catalog: CatalogWrites,
  request: SyncRequest,
  limits = defaultLimits,
  caller = unrestrictedCaller,
  cause: CauseSource = {},
): Promise<{
  readonly writes: number
  readonly revision: Revision
  readonly denials: readonly DeniedSyncEntry[]
}> {
  // Building or decoding a large request has taken about as long as planning it will.
  if (request.put.services.length + request.put.checks.length > sliceSize) await nextSlice()
  let writes = 0
  for (let currentLimits = limits; ;) {
    try {
      const { result, revision } = await catalog.execute(
        asMember(request.node, syncNode(request, currentLimits, caller)),
        cause,
      )
      writes += result.writes
      // The last transaction covers the whole request, so it has all the denials.
      if (result.complete) return { writes, revision, denials: result.denials }
    } catch (error) {
      if (!(error instanceof MusterError) || error.code !== 'STORE_TOO_LARGE' || currentLimits.writes <= 1) throw error
      currentLimits = { writes: Math.ceil(currentLimits.writes / 2), bytes: currentLimits.bytes / 2 }
    }
  }
}

/** Only a heartbeat may rename or readdress a member's node, because the servers first look for a running original. */
const asMember =
  <Result>({ id, node, address }: NodeData, command: CatalogCommand<Result>): CatalogCommand<Result> =>
  state => {
    const member = state.members.get(id)
    if (member === undefined) return command(state)
    const { info } = member
    return info.name === node && info.address === address ? command(state) : { rejection: nodeIdInUse(info) }
  }

/**
 * Writes the node entry if needed and permitted, and returns the node name to use for its entries. Returns undefined if
 * the node does not exist and the caller may not create it. A node with the same name but another ID does not count.
 */
function syncNodeEntry(draft: CatalogDraft, request: SyncRequest, authorizer: SyncAuthorizer): string | undefined {
  const { node, skipNodeUpdate = false } = request
  // An agent takes over a declared node when it becomes a member, and not by a sync.
  assertNodeNotDeclared(draft, node.node)
  const existing = draft.nodeNamed(node.node)
  const isOwn = existing !== undefined && sameName(existing.id, node.id)
  if (!(skipNodeUpdate && isOwn) && authorizer.node(node)) return upsertNode(draft, node)
  if (!isOwn) return undefined
  draft.requireNode(existing.node)
  return existing.node
}

/** Extends a node's denial to all its services and checks. */
const withNodeEntries = ({ put }: SyncRequest, denials: readonly DeniedSyncEntry[]): readonly DeniedSyncEntry[] =>
  denials.flatMap(ofNode => [
    ofNode,
    ...put.services.map(({ id }) => ({ ...ofNode, kind: 'service' as const, id })),
    ...put.checks.map(({ id }) => ({ ...ofNode, kind: 'check' as const, id })),
  ])

/** Yields the atomic steps of a sync, in an order that is safe for readers to observe. */
function* steps(
  draft: CatalogDraft,
  { put, remove }: SyncRequest,
  node: string,
  authorizer: SyncAuthorizer,
): Iterable<() => void> {
  const putChecks = (checks: readonly CheckData[]): void => {
    for (const check of checks) if (authorizer.check(node, check)) putCheck(draft, check, node)
  }
  const checksByService = grouped(put.checks, check => check.serviceId)
  const putIds = new Set(put.checks.map(check => check.id))
  const services = new Map(put.services.map(service => [service.id, service]))
  for (const check of checksByService.get('') ?? [])
    yield () => {
      putChecks([check])
    }
  for (const service of services.values()) {
    yield () => {
      const { isWritten, checks } = authorizer.unit(node, service, checksByService.get(service.id) ?? [])
      if (isWritten) putService(draft, service, node)
      for (const check of checks) putCheck(draft, check, node)
      if (!isWritten) return
      for (const check of misnamedChecks(draft, service, node))
        if (!putIds.has(check.id)) draft.putCheck({ ...check, node })
    }
  }
  for (const [serviceId, checks] of checksByService) {
    if (serviceId !== '' && !services.has(serviceId))
      yield () => {
        putChecks(checks)
      }
  }
  const goneServices = remove.services.filter(id => !services.has(id))
  const goneChecks = new Set(remove.checks.filter(id => !putIds.has(id)))
  for (const id of goneServices)
    yield () => {
      const service = draft.state.services.get(node, id)
      // Keep a check that this sync moves to another service.
      if (service !== undefined && authorizer.removal(node, 'service', id))
        draft.deleteService(service, check => !putIds.has(check.id))
    }
  for (const id of goneChecks)
    yield () => {
      const check = draft.state.checks.get(node, id)
      if (check !== undefined && authorizer.removal(node, 'check', id)) draft.deleteCheck(check)
    }
}

function putService(draft: CatalogDraft, service: ServiceData, node: string): void {
  assertId('service id', service.id)
  assertId('service name', service.name)
  draft.putService(onNode(service, node))
}

function putCheck(draft: CatalogDraft, check: CheckData, node: string): void {
  assertId('check id', check.id)
  // Truncate rather than reject: a rejection would block the rest of the node's sync.
  const output = storedOutput(check.output)
  draft.putCheck(onNode(output === check.output ? check : { ...check, output }, node))
}

/** Sets an entry's node name. Avoids the copy in the usual case that it already matches. */
const onNode = <Entry extends ServiceData | CheckData>(entry: Entry, node: string): Entry =>
  entry.node === node ? entry : { ...entry, node }

const misnamedChecks = (draft: CatalogDraft, { id, name }: ServiceData, node: string): readonly Check[] =>
  draft.state.checks.ofInstance(node, id).filter(check => check.serviceName !== name)
