import fs from 'node:fs'
import path from 'node:path'

/** Creates a directory for the logs of a failure. Neither a teardown nor the next run removes it. */
export function failureLogsDirectory(name: string): string {
  fs.mkdirSync('test-logs', { recursive: true })
  return fs.mkdtempSync(path.resolve('test-logs', `${name}-`))
}
