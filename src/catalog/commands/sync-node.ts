import { everybody } from '../../acl/index.js'
import { MusterError } from '../../common/errors.js'
import { grouped } from '../../common/grouped.js'
import { sameName } from '../../common/same-name.js'
import type { Revision } from '../../store/index.js'
import type { CatalogWrites, Command } from '../api.js'
import { assertId } from '../keys.js'
import type { Check, CheckData, NodeContents, NodeData, ServiceData } from '../types.js'
import { drafted } from './draft.js'
import type { Draft } from './draft.js'
import { placeNode } from './place-node.js'
import { SyncPermits, type SyncRefusal } from './sync-permits.js'
import { storedOutput } from '../../common/entry-limits.js'

/**
 * What an agent tells the catalog about its own node. `put` holds what is to be as given, `remove` the ids of what is
 * to be gone; what is named in neither is left alone. An id in both is put. The `node` of services and checks is the
 * node's, whatever they say.
 */
export interface SyncRequest {
  readonly node: NodeData
  /** The node's own entry is left as it is where there is one. */
  readonly skipNodeUpdate?: boolean
  readonly put: { readonly services: readonly ServiceData[]; readonly checks: readonly CheckData[] }
  readonly remove: { readonly services: readonly string[]; readonly checks: readonly string[] }
}

/**
 * Where an agent's entries are brought: the catalog of this process, or that of servers elsewhere. Both reject when it
 * cannot be reached, and with ACL_NOT_FOUND for a token that there is not; '' is none.
 */
export interface SyncTarget {
  /** Entries that the holder of the token may not read are left out. */
  read(node: string, token: string): Promise<NodeContents>
  /** Resolves when the changes are committed and visible, with those that the holder of the token may not make. */
  write(changes: SyncRequest, token: string): Promise<readonly SyncRefusal[]>
}

/** How far one transaction of a sync got. */
export interface SyncProgress {
  readonly writes: number
  /** False when the limit was reached: the same request again writes more of the rest. */
  readonly complete: boolean
  readonly refused: readonly SyncRefusal[]
}

/** What one transaction of a sync is to hold at most; its last service may go beyond. */
export interface SyncLimits {
  readonly writes: number
  /** Of the values alone. */
  readonly bytes: number
}

/** All of a large agent at once, and still below what a store takes. */
const defaultLimits: SyncLimits = { writes: 20_000, bytes: 4 * 1024 * 1024 }

/**
 * Writes the entries that differ, in one transaction up to the limits. A service and its checks are always in one
 * transaction, and the node's own checks come before any service, so that no reader sees a service without the checks
 * that make it critical. A service whose name changes has it changed in its checks as well; its tags are in a check as
 * of that check's own last write, as in Consul.
 */
export const syncNode = (request: SyncRequest, limits = defaultLimits, caller = everybody): Command<SyncProgress> =>
  drafted(draft => {
    const permits = new SyncPermits(draft.state, caller)
    const { refused } = permits
    const node = ownNode(draft, request, permits)
    if (node === undefined) return { writes: 0, complete: true, refused: withTheirNode(request, refused) }
    for (const step of steps(draft, request, node, permits)) {
      if (draft.size >= limits.writes || draft.bytes >= limits.bytes)
        return { writes: draft.size, complete: false, refused }
      step()
    }
    return { writes: draft.size, complete: true, refused }
  })

/**
 * Executes {@link syncNode} until all of the request is written, in smaller transactions where the store refuses one as
 * too large.
 */
export async function pushNode(
  catalog: CatalogWrites,
  request: SyncRequest,
  limits = defaultLimits,
  caller = everybody,
): Promise<{
  readonly writes: number
  readonly revision: Revision
  readonly refused: readonly SyncRefusal[]
}> {
  let writes = 0
  for (let now = limits; ;) {
    try {
      const { result, revision } = await catalog.execute(syncNode(request, now, caller))
      writes += result.writes
      // The last transaction has looked at everything, and so it knows all that was refused.
      if (result.complete) return { writes, revision, refused: result.refused }
    } catch (error) {
      if (!(error instanceof MusterError) || error.code !== 'STORE_TOO_LARGE' || now.writes <= 1) throw error
      now = { writes: Math.ceil(now.writes / 2), bytes: now.bytes / 2 }
    }
  }
}

/**
 * The name that entries are written under, once the node's own entry is as it should be, or stays as it is; undefined
 * where there is no such node and the sender may not make it. A node of that name with another id is somebody else's.
 */
function ownNode(draft: Draft, request: SyncRequest, permits: SyncPermits): string | undefined {
  const { node, skipNodeUpdate = false } = request
  const standing = draft.nodeNamed(node.node)
  const isOwn = standing !== undefined && sameName(standing.id, node.id)
  if (!(skipNodeUpdate && isOwn) && permits.node(node)) return placeNode(draft, node)
  if (!isOwn) return undefined
  draft.requireNode(standing.node)
  return standing.node
}

/** Where a node may not be made, nothing can be on it. */
const withTheirNode = ({ put }: SyncRequest, refused: readonly SyncRefusal[]): readonly SyncRefusal[] =>
  refused.flatMap(ofNode => [
    ofNode,
    ...put.services.map(({ id }) => ({ ...ofNode, kind: 'service' as const, id })),
    ...put.checks.map(({ id }) => ({ ...ofNode, kind: 'check' as const, id })),
  ])

/** The parts of a sync that belong together, in the order in which they are safe to be seen. */
function* steps(draft: Draft, { put, remove }: SyncRequest, node: string, permits: SyncPermits): Iterable<() => void> {
  const putChecks = (checks: readonly CheckData[] = [], service?: ServiceData): void => {
    for (const check of checks) if (permits.check(node, check, service)) putCheck(draft, check, node)
  }
  const given = grouped(put.checks, check => check.serviceId)
  const putIds = new Set(put.checks.map(check => check.id))
  const services = new Map(put.services.map(service => [service.id, service]))
  for (const check of given.get('') ?? [])
    yield () => {
      putChecks([check])
    }
  for (const service of services.values()) {
    yield () => {
      const isWritten = permits.service(node, service)
      if (isWritten) putService(draft, service, node)
      putChecks(given.get(service.id), service)
      if (!isWritten) return
      for (const check of misnamedChecks(draft, service, node))
        if (!putIds.has(check.id)) draft.putCheck({ ...check, node })
    }
  }
  for (const [serviceId, checks] of given) {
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
      // A check that moves to another service in this very sync stays.
      if (service !== undefined && permits.removal(node, 'service', id))
        draft.deleteService(service, check => !putIds.has(check.id))
    }
  for (const id of goneChecks)
    yield () => {
      const check = draft.state.checks.get(node, id)
      if (check !== undefined && permits.removal(node, 'check', id)) draft.deleteCheck(check)
    }
}

function putService(draft: Draft, service: ServiceData, node: string): void {
  assertId('service id', service.id)
  assertId('service name', service.name)
  draft.putService(onNode(service, node))
}

function putCheck(draft: Draft, check: CheckData, node: string): void {
  assertId('check id', check.id)
  // Truncate rather than reject: a rejection would block the rest of the node's sync.
  const output = storedOutput(check.output)
  draft.putCheck(onNode(output === check.output ? check : { ...check, output }, node))
}

/** An entry under the name of the node that it is written under, which is nearly always the one that it came with. */
const onNode = <Entry extends ServiceData | CheckData>(entry: Entry, node: string): Entry =>
  entry.node === node ? entry : { ...entry, node }

const misnamedChecks = (draft: Draft, { id, name }: ServiceData, node: string): readonly Check[] =>
  draft.state.checks.ofInstance(node, id).filter(check => check.serviceName !== name)
