import { filtering, visiting, type Work } from '../lib/async/in-slices.js'
import { MusterError, unlessThrows } from '../lib/errors.js'
import { sameName } from '../lib/text/same-name.js'
import { isUuid } from '../lib/text/uuid.js'
import { revision, type StoreEntry, type Snapshot, type Transaction, type StoreWrite } from '../store/index.js'
import { decodeNode, encodeNode } from './entry-codec.js'
import { awaitedNodeKey, clusterIdKey, historyKey, incompleteRestoreKey, nodeKey, tableOf } from './keys.js'
import { encodeAwaitedNode } from './members/awaited-node.js'
import { decodeMember } from './members/member-codec.js'

/** Tables included in a snapshot. Transient state (liveness, members, lock delays) is excluded. */
const savedTables: ReadonlySet<string> = new Set([
  'awaited-node',
  'node',
  'service',
  'check',
  'kv',
  'lock',
  'session',
  'query',
  'query-name',
  'guard',
  'coordinate',
  'autopilot',
  'acl-policy',
  'acl-policy-name',
  'acl-role',
  'acl-role-name',
  'acl-method',
  'acl-binding-rule',
  'acl-revived',
  'acl-token',
  'acl-claim',
  'acl-join-token',
  'acl-enrollment',
  'acl-bootstrap',
  'acl-origin',
  'origin',
  'declared-history',
  'imports',
  'cluster-id',
])

export type SavedEntry = Pick<StoreEntry, 'key' | 'value'>

/** When a snapshot was saved. */
export interface SavedAt {
  readonly revision: number
  /** Unix milliseconds; NaN if unknown. */
  readonly time: number
}

/** What a restore needs to know on a server that has ACLs enabled. */
export interface AclScope {
  readonly datacenter: string
  readonly isSecondary: boolean
  /** The accessor of the token that runs the restore. */
  readonly caller?: string | undefined
}

export const isSaved = (key: string): boolean => savedTables.has(tableOf(key))

/**
 * Filters a store's contents down to the snapshot tables. Each client agent is saved as an awaited node, because a
 * restore needs its port.
 * @throws MusterError SNAPSHOT_MIXED for a backup of a state that a restore has replaced only in part
 */
export function* savedPart({ revision, entries }: Snapshot, isBackup = false): Work<Snapshot> {
  const saved = new Map<string, StoreEntry>()
  yield* visiting(entries, stored => {
    if (isBackup && stored.key === incompleteRestoreKey)
      throw new MusterError('SNAPSHOT_MIXED', 'cannot save a snapshot, because a restore has not finished', {
        status: 409,
        hint: 'try again when it is done; if it was interrupted, "muster doctor" on a server prints the remedy',
      })
    const entry = isSaved(stored.key) ? stored : asAwaitedNode(stored)
    if (entry !== undefined) saved.set(entry.key, entry)
  })
  return { revision, entries: [...saved.values()] }
}

function asAwaitedNode(entry: StoreEntry): StoreEntry | undefined {
  const { info, state } = readEntry(entry, 'member', decodeMember) ?? {}
  if (info === undefined || info.server || state === 'left') return undefined
  const value = encodeAwaitedNode({ id: info.id, port: info.ports.lan, until: 0 })
  return { ...entry, key: awaitedNodeKey(info.id), value }
}

/** Returns the ID of the cluster that a snapshot was taken from. Consul and earlier releases save none. */
export function clusterIdOf(saved: readonly SavedEntry[]): string | undefined {
  const id = Buffer.from(saved.find(({ key }) => key === clusterIdKey)?.value ?? []).toString()
  return isUuid(id) ? id : undefined
}

const aclHistoryKey = historyKey('acl.declared')

/** Whether an entry is an ACL object, a join token, an enrollment or a record about them. */
export const isAclEntry = ({ key }: SavedEntry): boolean => key.startsWith('acl-') || key === aclHistoryKey

/** Adds the ACL entries of `other` to a snapshot that has none. */
export const withAclEntries = (saved: readonly SavedEntry[], other: readonly SavedEntry[]): readonly SavedEntry[] => [
  ...saved,
  ...other.filter(isAclEntry),
]

/**
 * Adapts a snapshot to the current members: a node with a member's name gets that member's ID. Otherwise a reinstalled
 * machine would find its name taken forever by a node that cannot fail because it is not a member.
 * @param memberId returns the ID of the member with a name, if any
 */
export function forMembers(
  saved: readonly SavedEntry[],
  memberId: (node: string) => string | undefined,
): readonly SavedEntry[] {
  const nodes = saved.map(entry => readEntry(entry, 'node', decodeNode))
  const taken = new Map<string, string>()
  for (const node of nodes) {
    const id = node === undefined ? undefined : memberId(node.node)
    if (node !== undefined && id !== undefined) taken.set(id.toLowerCase(), nodeKey(node.node))
  }
  return saved.map((entry, i) => {
    const node = nodes[i]
    if (node === undefined) return entry
    const owner = taken.get(node.id.toLowerCase())
    const id = memberId(node.node) ?? (owner === undefined || owner === entry.key ? node.id : '')
    return sameName(id, node.id) ? entry : { key: entry.key, value: encodeNode({ ...node, id }) }
  })
}

/** Returns undefined for the entries of other tables and for unreadable ones, which are treated as absent. */
export function readEntry<Value>(
  { key, value }: SavedEntry,
  table: string,
  decode: (entry: StoreEntry) => Value,
): Value | undefined {
  if (tableOf(key) !== table) return undefined
  return unlessThrows(() => decode({ key, value, created: revision(1), modified: revision(1) }))
}

/** Limits per transaction that every store accepts. An external etcd allows 128 operations and 1.5 MiB. */
const maxWrites = 100
const maxBytes = 1024 * 1024
/** A value may have megabytes. */
const comparedPerSlice = 32

/**
 * Returns the transactions that turn the snapshot tables of `present` into `saved`. Writes only the difference, so
 * unchanged entries cause no notifications. Deletions come first to make room, then puts in dependency order. ACL
 * entries are deleted only after the puts, so that an interruption leaves the operator a token. The cluster ID is last,
 * because agents that remember it return as soon as it is written.
 * @param adoptsId whether the snapshot's cluster ID, if it has one, replaces the present one
 */
export function* restoreSteps(
  present: readonly StoreEntry[],
  saved: readonly SavedEntry[],
  adoptsId = false,
): Work<readonly Transaction[]> {
  const replacesId = adoptsId && clusterIdOf(saved) !== undefined
  const isRestored = ({ key }: SavedEntry): boolean => isSaved(key) && (replacesId || key !== clusterIdKey)
  const target = yield* valuesByKey(yield* filtering(saved, isRestored))
  const current = yield* valuesByKey(yield* filtering(present, isRestored))
  const deletes = writesByTable()
  const aclDeletes = writesByTable()
  yield* visiting(current, ([key, value]) => {
    const byTable = isAclEntry({ key, value }) ? aclDeletes : deletes
    if (!target.has(key)) byTable.get(tableOf(key))?.push({ kind: 'delete', key })
  })
  const puts = writesByTable()
  yield* visiting(
    target,
    ([key, value]) => {
      if (!isEqual(current.get(key), value)) puts.get(tableOf(key))?.push({ kind: 'put', key, value })
    },
    comparedPerSlice,
  )
  const reversed = (byTable: typeof deletes): readonly StoreWrite[][] => [...byTable.values()].reverse()
  const putsOfTables = [...puts.values()]
  const putsOfId = putsOfTables.splice(-1)
  return yield* inSteps([...reversed(deletes), ...putsOfTables, ...reversed(aclDeletes), ...putsOfId].flat())
}

function* valuesByKey(entries: readonly SavedEntry[]): Work<ReadonlyMap<string, Uint8Array>> {
  const values = new Map<string, Uint8Array>()
  yield* visiting(entries, ({ key, value }) => values.set(key, value))
  return values
}

/** Returns an empty list for each table, in dependency order. */
const writesByTable = (): ReadonlyMap<string, StoreWrite[]> => new Map([...savedTables].map(table => [table, []]))

const isEqual = (a: Uint8Array | undefined, b: Uint8Array): boolean => a !== undefined && Buffer.compare(a, b) === 0

function* inSteps(writes: readonly StoreWrite[]): Work<readonly Transaction[]> {
  const steps: Transaction[] = []
  let step: StoreWrite[] = []
  let bytes = 0
  let operations = 0
  for (const write of writes) {
    // Writing a lock has two conditions, and etcd limits conditions as it limits writes.
    const weight = write.kind === 'put' && tableOf(write.key) === 'lock' ? 2 : 1
    const size = weight * sizeOf(write)
    if (step.length > 0 && (operations + weight > maxWrites || bytes + size > maxBytes)) {
      steps.push({ when: [], then: step })
      step = []
      bytes = 0
      operations = 0
      yield
    }
    step.push(write)
    bytes += size
    operations += weight
  }
  return step.length === 0 ? steps : [...steps, { when: [], then: step }]
}

/** A key counts three times, because a condition on its lock repeats it twice. */
const sizeOf = (write: StoreWrite): number =>
  write.kind === 'delete-range' ? 0 : 3 * Buffer.byteLength(write.key) + (write.kind === 'put' ? write.value.length : 0)
