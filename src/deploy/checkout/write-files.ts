import fs from 'node:fs'
import path from 'node:path'
import { yieldIfDue } from '../../lib/async/in-slices.js'
import type { SourceFile } from '../layout/file-source.js'

/** Creates a directory with these files. Their modes ignore the umask, since a copy may preserve them. */
export async function writeFiles(
  root: string,
  files: Iterable<readonly [path: string, file: Pick<SourceFile, 'content' | 'isProgram'>]>,
  signal: AbortSignal,
): Promise<void> {
  const directories = new Set<string>()
  const createDirectory = (directory: string): void => {
    if (directories.has(directory) || fs.existsSync(directory)) return
    createDirectory(path.dirname(directory))
    fs.mkdirSync(directory)
    fs.chmodSync(directory, 0o755)
    directories.add(directory)
  }
  createDirectory(root)
  for (const [name, file] of files) {
    await yieldIfDue()
    signal.throwIfAborted()
    const destination = path.join(root, name)
    createDirectory(path.dirname(destination))
    fs.writeFileSync(destination, file.content)
    fs.chmodSync(destination, file.isProgram ? 0o755 : 0o644)
  }
}
