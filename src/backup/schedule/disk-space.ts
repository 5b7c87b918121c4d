import fs from 'node:fs/promises'
import path from 'node:path'
import { MusterError } from '../../lib/errors.js'
import { nearlyFullBytes, type DiskUsage } from '../../lib/fs/disk-margin.js'

const megabytes = (bytes: number): string => `${Math.ceil(bytes / 1e6)} MB`

/**
 * Checks that the disk would not be nearly full after the new file is written and the store has doubled. The store
 * doubles while etcd defragments. The check also applies if the file is on another device than the store, because
 * subvolumes and datasets can share their space.
 * @param storeDirectories where the store may be
 * @throws MusterError SNAPSHOT_NO_SPACE
 */
export async function assertSpaceFor(
  bytes: number,
  usage: DiskUsage,
  storeDirectories: readonly string[],
): Promise<void> {
  let storeBytes = 0
  for (const directory of storeDirectories) storeBytes += await bytesIn(directory)
  const reserved = nearlyFullBytes(usage) + storeBytes
  const free = usage.bavail * usage.bsize
  if (free - bytes >= reserved) return
  throw new MusterError(
    'SNAPSHOT_NO_SPACE',
    `the disk has ${megabytes(free)} free, but a snapshot needs ${megabytes(bytes)} and must leave ${megabytes(reserved)} for the store`,
    { hint: 'free space on that disk, for example by deleting old snapshots and lowering snapshots.retain' },
  )
}

/** A server has only one of the stores, and etcd deletes files at any time, so what cannot be read counts as empty. */
async function bytesIn(directory: string): Promise<number> {
  let bytes = 0
  for (const name of await fs.readdir(directory).catch(() => [])) {
    const file = path.join(directory, name)
    const stats = await fs.lstat(file).catch(() => undefined)
    bytes += stats?.isDirectory() === true ? await bytesIn(file) : (stats?.blocks ?? 0) * 512
  }
  return bytes
}
