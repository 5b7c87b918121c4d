import type { DeclaredSection } from '../../model/catalog/declared.js'
import type { Revision, StoreChange, StoreEntry } from '../../store/index.js'
import { parse, text } from '../fields.js'
import { digestKey } from '../keys.js'
import type { Topic, Topics, TouchedTopics } from '../topics.js'
import { RowStore } from './row-store.js'
import type { Table } from './table.js'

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

/** A server has no digest for a section that it never used, or whose files it has lost. */
export interface DigestReads {
  get(section: DigestSection, server: string): DigestRecord | undefined
  of(section: DigestSection): readonly DigestRecord[]
  all(): readonly DigestRecord[]
  readonly topics: { all(): Topic }
}

/** Lets the servers compare their files. Snapshots exclude it, since it describes the servers and not the data. */
export class DigestTable implements Table<DigestReads>, DigestReads {
  readonly prefix = 'digest'
  readonly reads: DigestReads = this
  readonly topics: DigestReads['topics'] = { all: () => this.#registry.table('digests') }
  readonly #registry: Topics
  readonly #rows = new RowStore<DigestRecord>(decodeDigest, ({ server }) => server)

  constructor(registry: Topics) {
    this.#registry = registry
  }

  get(section: DigestSection, server: string): DigestRecord | undefined {
    return this.#rows.get(digestKey(section, server))
  }

  of(section: DigestSection): readonly DigestRecord[] {
    return this.all().filter(record => record.section === section)
  }

  all(): readonly DigestRecord[] {
    return this.#rows.all()
  }

  apply(change: StoreChange, touched: TouchedTopics): void {
    this.#rows.apply(change, () => {
      touched.add(this.#registry.tables, 'digests')
    })
  }
}

function decodeDigest(entry: StoreEntry): DigestRecord {
  const { section, server, digest } = parse(entry)
  return { section: text(section), server: text(server), digest: text(digest), modified: entry.modified }
}
