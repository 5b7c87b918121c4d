import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import type { Test } from 'tap'

/** Contents by file name. An object is a subdirectory. */
interface Files {
  readonly [name: string]: string | Buffer | Files
}

/** Creates a directory that is removed when the test ends, and returns its real path. */
export function temporaryDirectory(t: Test, files: Files = {}): string {
  // Only the native function expands the short names of Windows, such as RUNNER~1.
  const directory = fs.realpathSync.native(fs.mkdtempSync(path.join(os.tmpdir(), 'muster-test-')))
  t.teardown(() => {
    removeDirectory(directory)
  })
  writeFiles(directory, files)
  return directory
}

/**
 * For teardowns. Removal can fail while a process writes into the directory, and after an error tap skips the teardown
 * that would stop that process. So a failed removal is repeated at exit, and only throws there.
 */
export function removeDirectory(directory: string): void {
  const remove = (): void => {
    fs.rmSync(directory, { recursive: true, force: true, maxRetries: 5 })
  }
  try {
    remove()
  } catch {
    process.once('exit', remove)
  }
}

function writeFiles(directory: string, files: Files): void {
  fs.mkdirSync(directory, { recursive: true })
  for (const [name, content] of Object.entries(files)) {
    const file = path.join(directory, name)
    if (typeof content === 'string' || Buffer.isBuffer(content)) fs.writeFileSync(file, content)
    else writeFiles(file, content)
  }
}
