import { version } from '../version.js'
import { writeArchive } from './archive.js'
import type { SnapshotRecord } from './types.js'

interface SavedCatalog {
  readonly revision: number
  readonly entries: readonly SnapshotRecord[]
}

export interface ArchiveOrigin {
  readonly datacenter: string
  /** The Raft term. */
  readonly term: number
  /** Unix milliseconds. */
  readonly now: number
}

export const snapshotId = (revision: number, { term, now }: ArchiveOrigin): string =>
  `${term}-${revision}-${Math.floor(now)}`

/** Returns the archive of a catalog that this server has saved. */
export function catalogArchive({ revision, entries }: SavedCatalog, origin: ArchiveOrigin): AsyncIterable<Buffer> {
  const { datacenter, term, now } = origin
  const meta = { ID: snapshotId(revision, origin), Index: revision, Term: term, Build: version, Datacenter: datacenter }
  return writeArchive({ meta, records: entries }, now)
}
