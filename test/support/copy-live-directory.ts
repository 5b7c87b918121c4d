import fs from 'node:fs'

/** Copies the directory of a running agent, without the temporary files that it may rename meanwhile. */
export function copyLiveDirectory(from: string, to: string): void {
  fs.cpSync(from, to, { recursive: true, filter: file => !file.endsWith('.tmp') })
}
