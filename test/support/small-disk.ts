// @requires root
import { execFileSync, spawnSync } from 'node:child_process'
import type { Test } from 'tap'

/** Mounts a tmpfs of a size such as `64k` or `6m` until the test ends. */
export function mountSmallDisk(t: Test, directory: string, size: string): void {
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${size}`, 'tmpfs', directory])
  t.teardown(() => {
    spawnSync('umount', ['-l', directory])
  })
}
