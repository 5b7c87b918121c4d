import { statfsSync } from 'node:fs'
import path from 'node:path'
import { diskMargin, nearlyFullBytes, type DiskUsage } from '../../lib/fs/disk-margin.js'
import type { Problem } from '../../lib/problem.js'
import { storeFolder } from '../startup/data-dir.js'
import type { ProblemSource } from './problem-list.js'
import { unlessThrows } from '../../lib/errors.js'

/** etcd exits when it cannot preallocate the next segment of its log. */
const etcdSegmentBytes = 64_000_000
const minFreeInodes = 100

/** Whether the disk of the data directory is nearly full. The store may be on a disk of its own. */
export const diskProblems =
  (dataDir: string, usageOf: (directory: string) => DiskUsage = statfsSync): ProblemSource =>
  () => {
    if (dataDir === '') return []
    const found = ['etcd', storeFolder, ''].flatMap(folder => {
      const directory = path.resolve(dataDir, folder)
      // An agent has only the folders of its role.
      return (
        unlessThrows(() => diskProblem(directory, usageOf(directory), folder === 'etcd' ? etcdSegmentBytes : 0)) ?? []
      )
    })
    // The folders usually share a disk.
    return [...found.filter(({ code }) => code === 'disk-full'), ...found].slice(0, 1)
  }

/** @param neededBytes the least free space with which the directory's owner can run */
function diskProblem(subject: string, usage: DiskUsage, neededBytes: number): Problem | undefined {
  const { bsize, bavail, files, ffree } = usage
  const remedy = 'free space on that disk, or enlarge it; without space, the agent cannot persist any change'
  // Some file systems report no inodes at all.
  if (files > 0 && ffree < minFreeInodes)
    return { code: 'disk-full', subject, cause: `its disk has space for only ${ffree} more files (inodes)`, remedy }
  const free = bavail * bsize
  const low = nearlyFullBytes(usage)
  const cause = `its disk has only ${Math.floor(free / 1e6)} MB of free space`
  if (free < neededBytes)
    return { code: 'disk-full', subject, cause: `${cause}, and etcd needs 64 MB at a time`, remedy }
  if (free >= low) return undefined
  return { code: free < diskMargin(usage) ? 'disk-full' : 'disk-nearly-full', subject, cause, remedy }
}
