import fs from 'node:fs'
import path from 'node:path'
import { nextTurn } from '../../lib/async/next-turn.js'
import type { TreeFile } from '../git/trees.js'

const filesPerTurn = 200

/** Writes files below `root`. All can read them, whatever the umask is, since a copy may preserve their modes. */
export async function writeFiles(
  root: string,
  files: readonly TreeFile[],
  contentOf: (file: TreeFile) => Promise<Buffer>,
  signal: AbortSignal,
): Promise<void> {
  const directories = new Set([path.dirname(root)])
  const createDirectory = (directory: string): void => {
    if (directories.has(directory)) return
    createDirectory(path.dirname(directory))
    fs.mkdirSync(directory, { recursive: true })
    fs.chmodSync(directory, 0o755)
    directories.add(directory)
  }
  for (const [at, file] of files.entries()) {
    if (at % filesPerTurn === filesPerTurn - 1) await nextTurn()
    signal.throwIfAborted()
    const destination = path.join(root, file.path)
    createDirectory(path.dirname(destination))
    fs.writeFileSync(destination, await contentOf(file))
    fs.chmodSync(destination, file.isProgram ? 0o755 : 0o644)
  }
}
