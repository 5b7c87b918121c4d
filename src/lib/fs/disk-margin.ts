import type { StatsFs } from 'node:fs'

const marginBytes = { min: 2 * 1024 ** 2, max: 1024 ** 3 / 10 }
/** A disk is nearly full below a tenth of its size, or below this many bytes if that is less. */
const lowBytes = 1024 ** 3

export type DiskUsage = Pick<StatsFs, 'bsize' | 'blocks' | 'bavail' | 'files' | 'ffree'>

/** The free space below which a disk is nearly full. */
export const nearlyFullBytes = ({ blocks, bsize }: DiskUsage): number => Math.min(lowBytes, (blocks * bsize) / 10)

/** The free space below which a disk counts as full: 1% of its size, within limits. */
export const diskMargin = ({ blocks, bsize }: Pick<StatsFs, 'blocks' | 'bsize'>): number =>
  blocks === 0 ? 0 : Math.min(marginBytes.max, Math.max(marginBytes.min, (blocks * bsize) / 100))
