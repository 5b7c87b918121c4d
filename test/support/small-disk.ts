// @requires root
import { execFileSync, spawnSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { errorCode } from '../../src/lib/errors.js'

/** Mounts a tmpfs of a size such as `64k` or `6m` until the test ends. */
export function mountSmallDisk(t: Test, directory: string, size: string): void {
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${size}`, 'tmpfs', directory])
  t.teardown(() => {
    spawnSync('umount', ['-l', directory])
  })
}

/** Uses up the free space of a disk, and returns the function that frees it again. */
export function fillDisk(directory: string): () => void {
  const file = path.join(directory, 'ballast')
  try {
    for (const block = Buffer.alloc(1024 * 1024); ;) fs.appendFileSync(file, block)
  } catch (error) {
    if (errorCode(error) !== 'ENOSPC') throw error
  }
  return () => {
    fs.rmSync(file)
  }
}

/** Makes a disk on which no file is open for writing read-only, and returns the function that undoes that. */
export function makeReadOnly(directory: string): () => void {
  execFileSync('mount', ['-o', 'remount,ro', directory])
  return () => {
    execFileSync('mount', ['-o', 'remount,rw', directory])
  }
}
