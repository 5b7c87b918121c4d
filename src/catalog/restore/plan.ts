import { filtering, type Work } from '../../lib/async/in-slices.js'
import { sameName } from '../../lib/text/same-name.js'
import type { Duration } from '../../lib/time/duration.js'
import { maxAbsenceMs, serfHealthCheckId } from '../../model/catalog/health.js'
import { revision, type Revision, type StoreEntry, type Transaction } from '../../store/index.js'
import type { CatalogReads } from '../api.js'
import { decodeNode, decodeService, encodeService } from '../entry-codec.js'
import { awaitedNodeKey, checkKey, nodeKey, owningNodeKey, serviceKey, tableOf } from '../keys.js'
import { decodeAwaitedNode, encodeAwaitedNode } from '../members/awaited-node.js'
import {
  clusterIdOf,
  forMembers,
  isAclEntry,
  readEntry,
  restoreSteps,
  type SavedAt,
  type SavedEntry,
} from '../saved-state.js'
import type { Node } from '../types.js'
import { checksOf, type Session } from '../sessions/types.js'
import { haveSameAcls, retainCredentials } from './credentials.js'
import { Entries } from './entries.js'
import type { RestoreOptions } from './options.js'
import { delayForUnknownHolders, retainLocks } from './locks.js'

/*
 * A snapshot has nodes, but no members. After a total loss, their agents are probably running and get time to return.
 * In the cluster that saved the snapshot, the present members show which machines are alive.
 */

export interface RestoreInput extends RestoreOptions {
  readonly entries: readonly SavedEntry[]
  /** Set if an interrupted restore has written a part of another cluster's snapshot, which then looks like its own. */
  readonly isForeign: boolean
}

export interface RestorePlan {
  readonly steps: readonly Transaction[]
  /** The revision above which the steps should continue, if the snapshot is from another store. */
  readonly skipTo: Revision | undefined
  /** The nodes to remove after the steps, with their sessions. Their services are never written. */
  readonly dead: readonly Node[]
  /** Set if programs may hold locks that this cluster does not know of. No lock is given away for this long. */
  readonly lockDelay: Duration | undefined
  readonly isForeign: boolean
  readonly replacesAcls: boolean
  /** For the operator. */
  readonly notes: readonly string[]
}

/**
 * The lost cluster went on after its snapshot, and programs remember the indexes that it reached. The margin grows with
 * the snapshot's age, so that a second restore of it also continues above the first.
 */
const margin = { revisions: 10_000_000, perSecond: 100, maxSeconds: 3650 * 86_400 }
/** LMDB stores a revision in 48 bits. */
const maxSavedAt = 2 ** 46

type Reads = Pick<CatalogReads, 'revision' | 'members' | 'clusterId' | 'awaitedNodes'>

/** Reads `state` only before it first yields. @param now Unix milliseconds */
export function* planRestore(
  state: Reads,
  present: readonly StoreEntry[],
  input: RestoreInput,
  now: number,
): Work<RestorePlan> {
  const { entries: snapshot, savedAt, acls, isForeign } = input
  const { members, clusterId, awaitedNodes } = state
  const memberId = (node: string): string | undefined => members.named(node).find(one => one.state !== 'left')?.info.id
  const adapted = forMembers(snapshot, memberId)
  const savedId = clusterIdOf(snapshot)
  const isOwn = !isForeign && savedId !== undefined && savedId === clusterId.get()
  const isAlone = members.count - members.countOf('left') <= 1
  // While nodes are awaited, the operator may still be choosing among the snapshots of the lost cluster.
  const isRebuilt = isAlone && (!isOwn || awaitedNodes.count > 0)
  const isRecovery = isRebuilt && savedId !== undefined

  const isOtherStore = savedAt !== undefined && (savedAt.revision > state.revision || (savedId !== undefined && !isOwn))
  const knowsHolders =
    !isOtherStore && (savedId === undefined ? isSavedByMember(state, snapshot) : isOwn && !isRecovery)
  const memberNodes = nodesIn(present).filter(({ node }) => memberId(node) !== undefined)
  const otherNodes = nodesIn(adapted).filter(({ node }) => memberId(node) === undefined)
  const unawaited = new Set(otherNodes.filter(({ id }) => awaitedNodes.get(id) === undefined))

  const saved = yield* Entries.of(adapted)
  const absent = otherNodes.filter(node => hasAgent(saved, node))
  const awaited = isRecovery ? awaitedEntries(saved, absent, now) : yield* filtering(present, isAwaitedEntry)
  const dead = isOwn && !isRecovery ? absent.filter(node => unawaited.has(node)) : []
  const deadNames = new Set(dead.map(({ node }) => node.toLowerCase()))
  const isOfDeadNode = (entry: SavedEntry): boolean =>
    dead.length > 0 && deadNames.has(readEntry(entry, 'service', decodeService)?.node.toLowerCase() ?? '')

  yield* retainEntriesOfMembers(saved, present, memberNodes)
  const live = yield* Entries.of(present)
  // A single server without a configured role has no cluster ID, and neither have the snapshots of early releases.
  const isOwnWithoutId = !isForeign && savedId === undefined && input.isFromConsul !== true && haveSameAcls(saved, live)
  const origin = isOwnWithoutId ? { isOwn: true, isRebuilt: false } : { isOwn, isRebuilt }
  retainLocks(saved, live, knowsHolders)
  const lockDelay = knowsHolders ? undefined : delayForUnknownHolders(saved)
  const replacesAcls = input.replacesAcls === true || !origin.isOwn || origin.isRebuilt
  const notes = acls !== undefined && replacesAcls ? retainCredentials(saved, live, { ...acls, ...origin, now }) : []

  const isReplaced = (entry: SavedEntry): boolean => replacesAcls || !isAclEntry(entry)
  const restored = yield* filtering(
    saved.values(),
    entry => isReplaced(entry) && !isAwaitedEntry(entry) && !isOfDeadNode(entry),
  )
  const steps = yield* restoreSteps(yield* filtering(present, isReplaced), [...awaited, ...restored], isAlone)
  const skipTo = isOtherStore ? revisionAbove(savedAt, now) : undefined
  return { steps, skipTo, dead, lockDelay, isForeign: !origin.isOwn, replacesAcls, notes }
}

const nodesIn = (entries: readonly SavedEntry[]): readonly Node[] =>
  entries.filter(({ key }) => tableOf(key) === 'node').flatMap(entry => readEntry(entry, 'node', decodeNode) ?? [])

/** Recognizes this cluster's own snapshot without a cluster ID: one of its servers is still a member. */
const isSavedByMember = ({ members }: Reads, snapshot: readonly SavedEntry[]): boolean =>
  nodesIn(snapshot).some(({ node, id }) => members.named(node).some(({ info }) => info.server && sameName(info.id, id)))

/**
 * Replaces the saved nodes, services and checks of the members with the present ones. Their agents own these entries,
 * and until the next full sync, DNS would otherwise serve instances that have failed or gone since the snapshot.
 */
function* retainEntriesOfMembers(
  saved: Map<string, SavedEntry>,
  present: readonly StoreEntry[],
  memberNodes: readonly Node[],
): Work<void> {
  const nodeKeys = new Set(memberNodes.map(({ node }) => nodeKey(node)))
  const isOfMember = ({ key }: SavedEntry): boolean => nodeKeys.has(owningNodeKey(key) ?? '')
  const retained = (yield* filtering(present, isOfMember)).map(entry => withSavedTags(entry, saved.get(entry.key)))
  for (const { key } of yield* filtering(saved.values(), isOfMember)) saved.delete(key)
  for (const entry of retained) saved.set(entry.key, entry)
}

/** With `enable_tag_override`, the catalog owns the tags of a service, so they are restored. */
function withSavedTags(present: SavedEntry, saved: SavedEntry | undefined): SavedEntry {
  const service = readEntry(present, 'service', decodeService)
  const tags = service?.enableTagOverride === true && saved && readEntry(saved, 'service', decodeService)?.tags
  return tags ? { key: present.key, value: encodeService({ ...service, tags }) } : present
}

/** The sessions whose node is gone after a restore, or that depend on a check which has failed or was removed. */
export const outdatedSessions = ({
  nodes,
  sessions,
  checks,
}: Pick<CatalogReads, 'nodes' | 'sessions' | 'checks'>): readonly Session[] =>
  sessions
    .all()
    .filter(
      one =>
        nodes.find(one.node) === undefined
        || [...checksOf(one)].some(id => (checks.get(one.node, id)?.status ?? 'critical') === 'critical'),
    )

function revisionAbove(savedAt: SavedAt, now: number): Revision | undefined {
  if (!Number.isInteger(savedAt.revision) || savedAt.revision > maxSavedAt) return undefined
  const ageSeconds = Math.min(Math.max((now - savedAt.time) / 1000 || 0, 0), margin.maxSeconds)
  return revision(savedAt.revision + margin.revisions + Math.round(ageSeconds * margin.perSecond))
}

const isAwaitedEntry = ({ key }: SavedEntry): boolean => tableOf(key) === 'awaited-node'

/** Mirrored nodes have a liveness check too, but their agents belong to Consul. */
const hasAgent = (saved: ReadonlyMap<string, SavedEntry>, { node, origin }: Node): boolean =>
  origin === undefined && saved.has(checkKey(node, serfHealthCheckId))

function awaitedEntries(
  saved: ReadonlyMap<string, SavedEntry>,
  nodes: readonly Node[],
  now: number,
): readonly SavedEntry[] {
  const clients = nodes.filter(({ node, id }) => id !== '' && !saved.has(serviceKey(node, 'consul')))
  return clients.map(({ id }) => {
    const key = awaitedNodeKey(id)
    const listed = saved.get(key)
    const port = (listed && readEntry(listed, 'awaited-node', decodeAwaitedNode))?.port ?? 0
    return { key, value: encodeAwaitedNode({ id, port, until: now + maxAbsenceMs }) }
  })
}
