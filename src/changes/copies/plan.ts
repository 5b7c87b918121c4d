// Decides which server copies, serves and deletes each file. Servers agree because they compare the same inventories.
import { grouped } from '../../lib/data/grouped.js'
import { compareText } from '../../lib/text/text-order.js'
import { fileShare, isOwn, totalSize, type LogFile, type Retention } from '../storage.js'

/** The files that one server has. Servers are named by their node IDs. */
export interface Inventory {
  readonly server: string
  readonly files: readonly LogFile[]
  /** Undefined if it accepts no copies. */
  readonly retention?: Retention | undefined
  /** The servers from which it can fetch. */
  readonly sources: readonly string[]
}

/** A file on one server. */
export interface Replica {
  readonly server: string
  readonly file: LogFile
}

export interface Transfer {
  readonly source: Replica
  readonly to: string
  /** The bytes that the receiver already has. */
  readonly offset: number
}

export interface CopyConditions {
  readonly now: number
  /** A server may soon return with its files, so no history is deleted to make room for copies of old files. */
  readonly isServerAway: boolean
}

/** A file that has changed within this many ms is not old. */
const recentMs = 60_000

/** Equal for a file and all its copies. */
const fileKey = ({ server, file }: Replica): string => `${file.copyOf ?? server} ${file.id}`

/** The replicas of each file, best first: the longest, then the original. */
function replicasOf(inventories: readonly Inventory[]): ReadonlyMap<string, readonly Replica[]> {
  const all = inventories.flatMap(({ server, files }) => files.map(file => ({ server, file })))
  const order = (a: Replica, b: Replica): number =>
    b.file.size - a.file.size || Number(isOwn(b.file)) - Number(isOwn(a.file)) || compareText(a.server, b.server)
  return grouped(all.sort(order), fileKey)
}

const copiesOn = (server: string, replicas: readonly Replica[]): readonly LogFile[] =>
  replicas.flatMap(replica => (replica.server === server && !isOwn(replica.file) ? replica.file : []))

/** The copies that a server searches, because no other server has a better replica. */
export const servedCopies = (server: string, inventories: readonly Inventory[]): readonly LogFile[] =>
  [...replicasOf(inventories).values()].flatMap(replicas => copiesOn(server, replicas.slice(0, 1)))

/** The copies that a server deletes, because two other servers have better replicas. */
export const surplusCopies = (server: string, inventories: readonly Inventory[]): readonly LogFile[] =>
  [...replicasOf(inventories).values()].flatMap(replicas => copiesOn(server, replicas.slice(2)))

/** The transfers after which two servers have each file that they would retain. The latest changes come first. */
export function plannedTransfers(inventories: readonly Inventory[], conditions: CopyConditions): readonly Transfer[] {
  const servers = inventories.toSorted((a, b) => compareText(a.server, b.server))
  const transfers = [...replicasOf(inventories).values()].flatMap(([source, ...others]) => {
    if (source === undefined || source.file.size === (others[0]?.file.size ?? 0)) return []
    const candidates = servers.flatMap(inventory => {
      const { server: to, sources } = inventory
      const partial = others.find(({ server }) => server === to)?.file
      const offset = partial?.size ?? 0
      const canFetch = sources.includes(source.server) && (partial === undefined || !isOwn(partial))
      return canFetch && hasRoom(inventory, source.file, offset, conditions) ? { source, to, offset } : []
    })
    const longest = candidates.filter(({ offset }) => candidates.every(other => other.offset <= offset))
    return longest[source.file.id % longest.length] ?? []
  })
  return transfers.sort((a, b) => b.source.file.modifiedAt - a.source.file.modifiedAt)
}

/** Whether a server would retain a copy. A new one needs a margin, so that one just deleted is not fetched again. */
function hasRoom({ files, retention }: Inventory, file: LogFile, offset: number, conditions: CopyConditions): boolean {
  const age = conditions.now - file.modifiedAt
  if (retention === undefined || age > retention.maxAge) return false
  const retained =
    conditions.isServerAway && age > recentMs ? files : files.filter(({ modifiedAt }) => modifiedAt > file.modifiedAt)
  return totalSize(retained) + file.size - offset <= retention.maxBytes * (offset > 0 ? 1 : 1 - fileShare)
}

/** Whether the other servers have all that a server had recorded, except what they are too full to retain. */
export function isCopied({ server, files }: Inventory, others: readonly Inventory[], now: number): boolean {
  const replicas = replicasOf(others)
  const isTooOld = (file: LogFile): boolean =>
    now - file.modifiedAt > recentMs
    && others.every(other => other.retention !== undefined && !hasRoom(other, file, 0, { now, isServerAway: false }))
  return files
    .filter(isOwn)
    .every(file => (replicas.get(fileKey({ server, file }))?.[0]?.file.size ?? 0) >= file.size || isTooOld(file))
}
