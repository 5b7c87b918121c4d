import { hash } from 'node:crypto'
import fs from 'node:fs'
import { errorMessage } from '../../lib/errors.js'
import { tryStat } from '../../lib/fs/file-signature.js'
import {
  assertCopyableName,
  isEditorLock,
  linkLoop,
  maxDeployedFiles,
  tooManyFiles,
  unusable,
  type FileSource,
  type SourceFile,
} from './file-source.js'

const executableBit = 0o100

const isDirectory = (path: string): boolean => tryStat(path)?.isDirectory() === true

/** Reads a fleet from the disk. Paths are relative to the working directory. */
export const directorySource: FileSource = {
  namesIn: directory =>
    Promise.resolve(
      isDirectory(directory)
        ? new Map(namesIn(directory).map(name => [name, isDirectory(`${directory}/${name}`)]))
        : undefined,
    ),
  filesIn: directory => Promise.resolve(isDirectory(directory) ? filesIn(directory) : undefined),
  fileAt: file => Promise.resolve(tryStat(file)?.isFile() === true ? readFile(file) : undefined),
}

function filesIn(top: string): readonly SourceFile[] {
  const files: SourceFile[] = []
  const visit = (path: string, above: readonly string[]): void => {
    if (files.length === maxDeployedFiles) throw tooManyFiles(top)
    if (!isDirectory(path)) return void files.push(readFile(path))
    const real = fs.realpathSync(path)
    if (above.includes(real)) throw linkLoop(path)
    for (const name of namesIn(path)) visit(`${path}/${name}`, [...above, real])
  }
  visit(top, [])
  return files
}

function namesIn(directory: string): readonly string[] {
  const names = reading(directory, () => fs.readdirSync(directory))
  for (const name of names) assertCopyableName(name, `${directory}/${name}`)
  return names.filter(name => !isEditorLock(name))
}

function readFile(source: string): SourceFile {
  const stats = reading(source, () => fs.statSync(source))
  if (!stats.isFile()) throw unusable(source, 'is no regular file', 'remove it')
  const content = reading(source, () => fs.readFileSync(source))
  const isProgram = (stats.mode & executableBit) !== 0
  return { source, realPath: source, content, hash: hash('sha256', content), isProgram }
}

function reading<Result>(path: string, read: () => Result): Result {
  try {
    return read()
  } catch (error) {
    throw unusable(path, `cannot be read: ${errorMessage(error)}`, 'make it readable, or remove it')
  }
}
