import { statfsSync } from 'node:fs'
import { diskMargin } from '../../lib/fs/disk-margin.js'
import { missingInLmdb, type Replacement } from '../room.js'
import { WriteQuota } from '../write-quota.js'
import { noRoom } from './errors.js'
import { pageSize } from './file.js'
import type { DatabaseHandle } from './handle.js'
import { isTight, nextScatter, roomFor, type Scatter, type Usage } from './room.js'

/** The fields of `getStats()` that the package's types omit. */
interface Stats {
  readonly lastPageNumber: number
  readonly treeBranchPageCount: number
  readonly treeLeafPageCount: number
  readonly overflowPages: number
  readonly entryCount: number
}

export interface DiskQuotaDeps {
  readonly handle: Pick<DatabaseHandle, 'database'>
  readonly directory: string
  /** Makes the pages that the last commit has freed available to the next one. */
  readonly releasePages: () => void
}

/** An LMDB store grows until its disk is full, so its quota is the disk less a margin. */
export class DiskQuota extends WriteQuota {
  readonly #deps: DiskQuotaDeps
  readonly #meter: Meter

  constructor(deps: DiskQuotaDeps) {
    const meter: Meter = { valuePages: 1, isTight: false }
    super({
      reserve: diskMargin(statfsSync(deps.directory)) / 4,
      missingFor: missingInLmdb,
      error: () => noRoom(deps.directory, 'the remaining space on its disk is reserved for health checks'),
      measure: () => measure(meter, usageOf(deps)),
    })
    this.#deps = deps
    this.#meter = meter
  }

  /** A large value has less room than a small one, so the room is measured for the largest value of the writes. */
  override admit(...[writes, priorityOf]: Parameters<WriteQuota['admit']>): number {
    const largest = writes.reduce((max, write) => Math.max(max, write.kind === 'put' ? write.value.length : 0), 0)
    if (largest <= pageSize) return super.admit(writes, priorityOf)
    return this.#measuringFor(largest, () => {
      this.sample()
      const bytes = super.admit(writes, priorityOf)
      if (this.#meter.isTight) this.#deps.releasePages()
      return bytes
    })
  }

  /** The large values must also fit into the room that they have. */
  override missingFor(replacement: Replacement): number {
    const added = replacement.added.filter(size => size > pageSize)
    const largest = added.reduce((max, size) => Math.max(max, size), pageSize)
    const forLarge = this.#measuringFor(largest, () => super.missingFor({ ...replacement, added }))
    return Math.max(forLarge, super.missingFor(replacement))
  }

  #measuringFor(valueBytes: number, use: () => number): number {
    this.#meter.valuePages = Math.ceil(valueBytes / pageSize)
    try {
      return use()
    } finally {
      this.#meter.valuePages = 1
    }
  }
}

/** The value size to measure for, and the results of the last measurement. */
interface Meter {
  valuePages: number
  isTight: boolean
  scatter?: Scatter
}

function measure(meter: Meter, usage: Usage | undefined): number {
  if (usage === undefined) return Infinity
  meter.isTight = isTight(usage)
  meter.scatter = nextScatter(meter.scatter ?? { pages: 0, since: usage }, usage)
  return roomFor(meter.valuePages, usage, meter.scatter.pages) * pageSize
}

function usageOf({ handle, directory }: DiskQuotaDeps): Usage | undefined {
  try {
    const disk = statfsSync(directory)
    // Some file systems report no size at all.
    if (disk.blocks === 0) return undefined
    const stats = handle.database.getStats() as Stats
    const treePages = stats.treeBranchPageCount + stats.treeLeafPageCount
    return {
      file: stats.lastPageNumber,
      free: Math.max(0, stats.lastPageNumber - treePages - stats.overflowPages),
      // A page of the tree can end a gap, and so can the overflow pages of an entry.
      gaps: 1 + treePages + Math.min(stats.entryCount, stats.overflowPages),
      disk: (disk.bavail * disk.bsize) / pageSize,
      margin: diskMargin(disk) / pageSize,
    }
  } catch {
    // The store reports a missing directory or a closed database itself, at the write.
    return undefined
  }
}
