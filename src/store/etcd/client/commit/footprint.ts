import { isKeyInRange } from '../../../key-order.js'
import type { Transaction } from '../../../store.js'

/*
 * Detects conflicts between transactions, to decide which may share an etcd request or be in flight together.
 */

interface Range {
  readonly from: string
  readonly to: string
}

/** The keys that a transaction's conditions read and the keys that it writes. */
export interface Footprint {
  readonly reads: readonly string[]
  readonly writes: readonly string[]
  readonly readRanges: readonly Range[]
  readonly writeRanges: readonly Range[]
}

export function footprintOf({ when, then }: Transaction): Footprint {
  const reads: string[] = []
  const writes: string[] = []
  const readRanges: Range[] = []
  const writeRanges: Range[] = []
  for (const condition of when) {
    if (condition.test === 'range-unmodified') readRanges.push(condition)
    else reads.push(condition.key)
  }
  for (const write of then) {
    if (write.kind === 'delete-range') writeRanges.push(write)
    else writes.push(write.key)
  }
  return { reads, writes, readRanges, writeRanges }
}

/**
 * The combined footprint of a batch. Another transaction may join the batch or run concurrently if neither side writes
 * what the other touches, since their order then does not matter.
 */
export class BatchFootprint {
  readonly #reads = new Set<string>()
  readonly #writes = new Set<string>()
  readonly #readRanges: Range[] = []
  readonly #writeRanges: Range[] = []

  add({ reads, writes, readRanges, writeRanges }: Footprint): void {
    for (const key of reads) this.#reads.add(key)
    for (const key of writes) this.#writes.add(key)
    if (readRanges.length > 0) this.#readRanges.push(...readRanges)
    if (writeRanges.length > 0) this.#writeRanges.push(...writeRanges)
  }

  conflictsWith({ reads, writes, readRanges, writeRanges }: Footprint): boolean {
    return (
      writes.some(
        key =>
          this.#writes.has(key)
          || this.#reads.has(key)
          || isInRanges(key, this.#readRanges)
          || isInRanges(key, this.#writeRanges),
      )
      || reads.some(key => this.#writes.has(key) || isInRanges(key, this.#writeRanges))
      || writeRanges.some(
        range =>
          containsAny(range, this.#writes)
          || containsAny(range, this.#reads)
          || this.#readRanges.some(other => rangesOverlap(range, other))
          || this.#writeRanges.some(other => rangesOverlap(range, other)),
      )
      || readRanges.some(
        range => containsAny(range, this.#writes) || this.#writeRanges.some(other => rangesOverlap(range, other)),
      )
    )
  }
}

const isInRanges = (key: string, ranges: readonly Range[]): boolean =>
  ranges.length > 0 && ranges.some(({ from, to }) => isKeyInRange(key, from, to))

function containsAny({ from, to }: Range, keys: ReadonlySet<string>): boolean {
  for (const key of keys) if (isKeyInRange(key, from, to)) return true
  return false
}

const rangesOverlap = (a: Range, b: Range): boolean =>
  isKeyInRange(a.from, b.from, b.to) || isKeyInRange(b.from, a.from, a.to)
