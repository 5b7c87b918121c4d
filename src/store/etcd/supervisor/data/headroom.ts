import type { EtcdStatus } from '../../../index.js'

/*
 * etcd's own limit is the configured quota plus a headroom, because its NOSPACE alarm also blocks health checks.
 * The first quarter of the headroom is the reserve for operations. The rest is for the writes between two samples, for
 * the history until the next compaction, and for free pages that etcd cannot reuse.
 */

/** In bytes. */
export interface EtcdSpace {
  readonly quota: number
  readonly headroom: number
}

/** The bursts and the history that the headroom must hold do not shrink with a small quota. */
const minHeadroom = 512 * 1024 * 1024

export const spaceOf = (quota: number): EtcdSpace => ({ quota, headroom: Math.max(minHeadroom, Math.ceil(quota / 2)) })

export const reserveOf = ({ headroom }: EtcdSpace): number => headroom / 4

/** The bytes that count against the quota. Free pages count only once they exceed half of the headroom. */
export const usedBytes = ({ headroom }: EtcdSpace, { size, inUse }: Pick<EtcdStatus, 'size' | 'inUse'>): number =>
  Math.max(inUse, size - headroom / 2)
