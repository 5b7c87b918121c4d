import { statfsSync } from 'node:fs'
import { diskMargin } from '../../lib/fs/disk-margin.js'
import { missingInLmdb } from '../room.js'
import { WriteQuota } from '../write-quota.js'
import { noRoom } from './errors.js'
import type { DatabaseHandle } from './handle.js'

/** The fields of `getStats()` that the package's types omit. */
interface PageCounts {
  readonly pageSize: number
  readonly lastPageNumber: number
  readonly treeBranchPageCount: number
  readonly treeLeafPageCount: number
  readonly overflowPages: number
}

/**
 * An LMDB store grows until its disk is full, so its quota is the disk less a margin. The file never shrinks, so
 * its free pages count as available.
 */
export function diskQuota(handle: Pick<DatabaseHandle, 'database'>, directory: string): WriteQuota {
  const margin = diskMargin(statfsSync(directory))
  return new WriteQuota({
    reserve: margin / 4,
    missingFor: missingInLmdb,
    error: () => noRoom(directory, 'the remaining space on its disk is reserved for health checks'),
    measure: () => {
      try {
        return freeDiskBytes(directory) + freeFileBytes(handle.database.getStats() as PageCounts) - margin
      } catch {
        // The store reports a missing directory or a closed database itself, at the write.
        return Infinity
      }
    },
  })
}

function freeDiskBytes(directory: string): number {
  const { blocks, bavail, bsize } = statfsSync(directory)
  // Some file systems report no size at all.
  return blocks === 0 ? Infinity : bavail * bsize
}

function freeFileBytes(counts: PageCounts): number {
  const usedPages = counts.treeBranchPageCount + counts.treeLeafPageCount + counts.overflowPages
  return Math.max(0, counts.lastPageNumber - usedPages) * counts.pageSize
}
