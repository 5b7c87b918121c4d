// @requires root
import { spawnSync } from 'node:child_process'
import type { Test } from 'tap'

/**
 * Mounts a disk of a size such as `64k` or `6m` on a directory until the test ends. False where that cannot be done: it
 * takes root.
 */
export function mountSmallDisk(t: Test, directory: string, size: string): boolean {
  if (spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${size}`, 'tmpfs', directory]).status !== 0) return false
  t.teardown(() => {
    spawnSync('umount', ['-l', directory])
  })
  return true
}
