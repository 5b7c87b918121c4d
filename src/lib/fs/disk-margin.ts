import type { StatsFs } from 'node:fs'

const marginBytes = { min: 2 * 1024 ** 2, max: 1024 ** 3 / 10 }

/** The free space below which a disk counts as full: 1% of its size, within limits. */
export const diskMargin = ({ blocks, bsize }: Pick<StatsFs, 'blocks' | 'bsize'>): number =>
  blocks === 0 ? 0 : Math.min(marginBytes.max, Math.max(marginBytes.min, (blocks * bsize) / 100))
