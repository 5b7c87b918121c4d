import { statfsSync } from 'node:fs'
import { unlessThrows } from '../../../../lib/errors.js'

/**
 * Free space that etcd needs to write at all: it preallocates whole WAL segments (64 MB) and copies a broken one before
 * repairing it.
 */
const minFreeBytes = 80_000_000

/** Whether a directory's disk has too little free space for etcd. False if unknown. */
export function isDiskLow(directory: string): boolean {
  const disk = unlessThrows(() => statfsSync(directory))
  return disk !== undefined && disk.bavail * disk.bsize < minFreeBytes
}
