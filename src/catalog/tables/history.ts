import type { DeclaredSection } from '../../model/catalog/declared.js'
import type { Revision } from '../../store/index.js'
import { historyKey } from '../keys.js'
import type { Topics } from '../topics.js'
import { RowTable } from './row-table.js'

/** Size of the Bloom filter of one section. With 10,000 items, it mistakes one in a hundred others for them. */
export const historyBytes = 16 * 1024

/** The three bits of a hash in the filter. Their derivation is a data format. */
export const historyBits = (hash: bigint): readonly { readonly byte: number; readonly mask: number }[] =>
  [0n, 32n, 64n]
    .map(shift => Number((hash >> shift) % BigInt(8 * historyBytes)))
    .map(bit => ({ byte: bit >> 3, mask: 1 << (bit & 7) }))

interface HistoryRecord {
  readonly filter: Uint8Array
  readonly modified: Revision
}

/** Hashes of what the config files have declared in the past. It has a fixed size and forgets nothing. */
export class HistoryTable extends RowTable<HistoryRecord> {
  constructor(registry: Topics) {
    super(registry, {
      prefix: 'declared-history',
      decode: ({ value, modified }) => ({ filter: Uint8Array.from(value), modified }),
    })
  }

  get(section: DeclaredSection): HistoryRecord | undefined {
    return this.withKey(historyKey(section))
  }

  /** True for every hash that was added, and for a share of the others that grows with their number. */
  has(section: DeclaredSection, hash: bigint): boolean {
    const filter = this.get(section)?.filter
    return historyBits(hash).every(({ byte, mask }) => ((filter?.[byte] ?? 0) & mask) !== 0)
  }
}
