import { isOwnLockKey } from '../../model/lock-keys.js'
import type { StoreChange, StoreEntry, Revision } from '../../store/index.js'
import { list, parse, text } from '../fields.js'
import { mirrorKey } from '../keys.js'
import type { Topic, Topics, TouchedTopics } from '../topics.js'
import { RowStore } from './row-store.js'
import type { Table } from './table.js'

/** What is mirrored. */
export interface MirrorData {
  /** HTTP API address of the Consul cluster. */
  readonly address: string
  /** Mirrored KV prefixes; '' matches all keys. */
  readonly prefixes: readonly string[]
  /** Prefixes whose keys this cluster has taken over. */
  readonly excluded: readonly string[]
}

export interface MirrorRecord extends MirrorData {
  readonly modified: Revision
}

export interface MirrorReads {
  /** Returns undefined if mirroring is off. */
  get(): MirrorRecord | undefined
  /** Whether a key, or with `below` any key under it, is mirrored and therefore read-only here. */
  covers(key: string, below?: boolean): boolean
  readonly topics: {
    all(): Topic
  }
}

/** Holds at most one mirror source. */
export class MirrorTable implements Table<MirrorReads>, MirrorReads {
  readonly prefix = 'mirror'
  readonly reads: MirrorReads = this
  readonly topics: MirrorReads['topics'] = { all: () => this.#registry.table('mirror') }
  readonly #registry: Topics
  readonly #rows = new RowStore<MirrorRecord>(decodeMirror, () => '')

  constructor(registry: Topics) {
    this.#registry = registry
  }

  get(): MirrorRecord | undefined {
    return this.#rows.get(mirrorKey)
  }

  covers(key: string, below = false): boolean {
    const record = this.get()
    if (record === undefined || (!below && isOwnLockKey(key))) return false
    const isIncluded = (start: string): boolean => !record.excluded.some(prefix => start.startsWith(prefix))
    return record.prefixes.some(prefix =>
      key.startsWith(prefix) ? isIncluded(key) : below && prefix.startsWith(key) && isIncluded(prefix),
    )
  }

  apply(change: StoreChange, touched: TouchedTopics): void {
    this.#rows.apply(change, () => {
      touched.add(this.#registry.tables, 'mirror')
    })
  }
}

function decodeMirror(entry: StoreEntry): MirrorRecord {
  const fields = parse(entry)
  return {
    address: text(fields.address),
    prefixes: list(fields.prefixes),
    excluded: list(fields.excluded),
    modified: entry.modified,
  }
}
