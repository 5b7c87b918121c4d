/*
 * Estimates how much more an LMDB store can hold. Its file never shrinks, so its free pages count as room. But a large
 * value needs adjacent pages, and LMDB does not report which are. If it finds none, the file grows into the disk's
 * margin for good.
 */

/** All numbers are pages. */
export interface Usage {
  readonly file: number
  /** The unused part of the file. */
  readonly free: number
  /** An upper bound of the number of gaps over which `free` is spread. */
  readonly gaps: number
  /** The free space of the disk. */
  readonly disk: number
  /** The part of `disk` that is not for applications. */
  readonly margin: number
}

/** What the growth of the file has shown about its free pages. */
export interface Scatter {
  /** How many free pages are too scattered for large values. */
  readonly pages: number
  /** The usage from which the growth is measured. */
  readonly since: Usage
}

/** A transaction may grow the file by fewer pages although the free ones are adjacent. */
const significantPages = 16

/** Whether the next writes may depend on free pages. */
export const isTight = ({ disk, margin }: Usage): boolean => disk < 2 * margin

export function nextScatter({ pages, since }: Scatter, usage: Usage): Scatter {
  if (!isTight(usage)) return { pages: 0, since: usage }
  // The file has grown although these pages were free.
  if (usage.file - since.file >= significantPages) return { pages: Math.min(since.free, usage.free), since: usage }
  const hasFreedPages = usage.free - since.free >= significantPages
  return { pages: Math.min(pages, usage.free), since: hasFreedPages ? usage : since }
}

/** Returns the pages that remain for values of `valuePages` pages each. Negative if the margin is in use. */
export function roomFor(valuePages: number, { free, gaps, disk, margin }: Usage, scattered: number): number {
  // At worst, the end of each gap is one page too short.
  const certain = disk - margin + Math.max(0, free - gaps * (valuePages - 1))
  const isLikely = disk - margin + free - scattered > 0
  // A value that is larger than the disk's free space either fits into the file, or fails.
  const canAffordError = disk - valuePages > margin / 3 || disk < valuePages
  // One page admits one write at a time, and the growth of the file then shows whether it did fit.
  return certain <= 0 && isLikely && canAffordError ? 1 : certain
}
