import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import type { Test } from 'tap'

/** Creates a directory that is removed when the test ends, and returns its real path. */
export function temporaryDirectory(t: Test): string {
  const directory = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), 'muster-test-')))
  t.teardown(() => {
    fs.rmSync(directory, { recursive: true, force: true })
  })
  return directory
}
