import { version } from '../version.js'
import { writeArchive } from './archive.js'
import type { SnapshotRecord } from './types.js'

interface SavedCatalog {
  readonly revision: number
  readonly entries: readonly SnapshotRecord[]
}

interface ArchiveOrigin {
  readonly datacenter: string
  /** The Raft term. */
  readonly term: number
  /** Unix milliseconds. */
  readonly now: number
}

/** Returns the archive of a catalog that this server has saved. */
export function catalogArchive(
  { revision, entries }: SavedCatalog,
  { datacenter, term, now }: ArchiveOrigin,
): AsyncIterable<Buffer> {
  const id = `${term}-${revision}-${Math.floor(now)}`
  const meta = { ID: id, Index: revision, Term: term, Build: version, Datacenter: datacenter }
  return writeArchive({ meta, records: entries }, now)
}
