import fs from 'node:fs'
import path from 'node:path'

const { O_APPEND, O_CREAT, O_NOFOLLOW, O_WRONLY } = fs.constants

const isInWorkTree = (directory: string): boolean =>
  fs.existsSync(path.join(directory, '.git'))
  || (directory !== path.dirname(directory) && isInWorkTree(path.dirname(directory)))

/** If a file would be in a git work tree, adds it to the `.gitignore` of its directory. */
export function ignoreInGit(file: string): void {
  const directory = fs.realpathSync(path.dirname(file))
  if (!isInWorkTree(directory)) return
  // Root may be writing into the directory of another user.
  const descriptor = fs.openSync(path.join(directory, '.gitignore'), O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW)
  try {
    fs.writeFileSync(descriptor, `\n# Secrets of "muster init"\n/${path.basename(file)}\n`)
  } finally {
    fs.closeSync(descriptor)
  }
}
