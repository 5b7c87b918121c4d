import { statfsSync } from 'node:fs'

/**
 * Free space that etcd needs to write at all: it preallocates whole WAL segments (64 MB) and copies a broken one before
 * repairing it.
 */
const minFreeBytes = 80_000_000

/** Whether a directory's disk has too little free space for etcd. False if unknown. */
export function isDiskLow(directory: string): boolean {
  try {
    const { bavail, bsize } = statfsSync(directory)
    return bavail * bsize < minFreeBytes
  } catch {
    return false
  }
}
