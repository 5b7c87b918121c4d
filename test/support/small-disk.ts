// @requires root
import { spawnSync } from 'node:child_process'
import type { Test } from 'tap'

/**
 * Mounts a tmpfs of a size such as `64k` or `6m` until the test ends. Returns false if that fails, as it does without
 * root.
 */
export function mountSmallDisk(t: Test, directory: string, size: string): boolean {
  if (spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${size}`, 'tmpfs', directory]).status !== 0) return false
  t.teardown(() => {
    spawnSync('umount', ['-l', directory])
  })
  return true
}
