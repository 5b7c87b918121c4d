import fs from 'node:fs'
import type { FileHandle } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import path from 'node:path'
import type { Test } from 'tap'

/**
 * Records what is flushed to disk until the test ends, by its path within `folder` at that moment, and with `.` for the
 * folder itself. Only on Linux.
 */
export async function recordFlushes(t: Test, folder: string): Promise<string[]> {
  const flushed: string[] = []
  const record = (descriptor: number): void => {
    flushed.push(path.relative(folder, fs.readlinkSync(`/proc/self/fd/${descriptor}`)) || '.')
  }
  const handle = await fs.promises.open(folder)
  await handle.close()
  for (const method of ['sync', 'datasync'] as const)
    t.capture(Object.getPrototypeOf(handle) as FileHandle, method, function (this: FileHandle) {
      record(this.fd)
      return Promise.resolve()
    })
  const { restore } = t.capture(fs, 'fsyncSync', record)
  syncBuiltinESMExports()
  t.teardown(() => {
    restore()
    syncBuiltinESMExports()
  })
  return flushed
}
