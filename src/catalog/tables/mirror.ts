import { isOwnLockKey } from '../../model/lock-keys.js'
import type { StoreEntry, Revision } from '../../store/index.js'
import { list, parse, text } from '../fields.js'
import { mirrorKey } from '../keys.js'
import type { Topics } from '../topics.js'
import { SingleRow } from './single-row.js'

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

/** Holds the mirror source. It has no row if mirroring is off. */
export class MirrorTable extends SingleRow<MirrorRecord> {
  constructor(registry: Topics) {
    super(registry, mirrorKey, decodeMirror)
  }

  /** Whether a key, or with `below` any key under it, is mirrored and therefore read-only here. */
  covers(key: string, below = false): boolean {
    const record = this.get()
    if (record === undefined || (!below && isOwnLockKey(key))) return false
    const isIncluded = (start: string): boolean => !record.excluded.some(prefix => start.startsWith(prefix))
    return record.prefixes.some(prefix =>
      key.startsWith(prefix) ? isIncluded(key) : below && prefix.startsWith(key) && isIncluded(prefix),
    )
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
