import type { DeclaredSection } from '../../model/catalog/declared.js'
import type { Revision, StoreEntry } from '../../store/index.js'
import { parse, text } from '../fields.js'
import { digestKey } from '../keys.js'
import type { Topics } from '../topics.js'
import { RowTable } from './row-table.js'

/** Beside the digest of a section, a server can publish an outline that locates a difference. */
export type DigestSection = DeclaredSection | `${DeclaredSection}:outline`

/** A hash of what a server declares in a section. '' means that it has removed everything. */
export interface DigestData {
  readonly section: string
  /** Node ID in lower case. */
  readonly server: string
  readonly digest: string
}

export interface DigestRecord extends DigestData {
  readonly modified: Revision
}

/**
 * Lets the servers compare their files. Snapshots exclude it, since it describes the servers and not the data. A server
 * has no digest for a section that it never used, or whose files it has lost.
 */
export class DigestTable extends RowTable<DigestRecord> {
  constructor(registry: Topics) {
    super(registry, { prefix: 'digest', topic: 'digests', decode: decodeDigest, order: ({ server }) => server })
  }

  get(section: DigestSection, server: string): DigestRecord | undefined {
    return this.withKey(digestKey(section, server))
  }

  of(section: DigestSection): readonly DigestRecord[] {
    return this.all().filter(record => record.section === section)
  }
}

function decodeDigest(entry: StoreEntry): DigestRecord {
  const { section, server, digest } = parse(entry)
  return { section: text(section), server: text(server), digest: text(digest), modified: entry.modified }
}
