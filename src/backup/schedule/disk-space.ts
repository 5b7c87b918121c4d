import fs from 'node:fs/promises'
import path from 'node:path'
import { nearlyFullBytes, type DiskUsage } from '../../lib/fs/disk-margin.js'
import type { DiskSpace } from '../archive-file.js'

/**
 * Reserves enough that the disk would not be nearly full after a snapshot is written and the store has doubled. The
 * store doubles while etcd defragments. This also applies if the file is on another device than the store, because
 * subvolumes and datasets can share their space.
 * @param storeDirectories where the store may be
 */
export async function spaceForSnapshot(usage: DiskUsage, storeDirectories: readonly string[]): Promise<DiskSpace> {
  let storeBytes = 0
  for (const directory of storeDirectories) storeBytes += await bytesIn(directory)
  return { free: usage.bavail * usage.bsize, reserved: nearlyFullBytes(usage) + storeBytes }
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
