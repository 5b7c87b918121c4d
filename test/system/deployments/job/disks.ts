/** Reads and writes files as the model describes them. */
import fs from 'node:fs'
import path from 'node:path'

export interface File {
  readonly content: string
  readonly isExecutable: boolean
}

/** By relative path. */
export type Files = ReadonlyMap<string, File>

const isSameFile = (a: File | undefined, b: File | undefined): boolean =>
  a?.content === b?.content && a?.isExecutable === b?.isExecutable

/** The paths that only one side has, or that differ in content or mode. */
export const differingPaths = (a: Files, b: Files): readonly string[] =>
  [...new Set([...a.keys(), ...b.keys()])].filter(name => !isSameFile(a.get(name), b.get(name))).sort()

/** Returns the files below a directory, except `REVISION` and what an interrupted rsync has left. */
export function readFiles(directory: string): Files {
  const entries = fs.existsSync(directory) ? fs.readdirSync(directory, { recursive: true, withFileTypes: true }) : []
  const files = new Map<string, File>()
  for (const entry of entries.filter(one => !one.isDirectory())) {
    const file = path.join(entry.parentPath, entry.name)
    const name = path.relative(directory, file)
    if (entry.name === 'REVISION' || /(?:^|\/)\./.test(name)) continue
    const content = entry.isFile() ? fs.readFileSync(file, 'utf8') : 'not a regular file'
    files.set(name, { content, isExecutable: (fs.lstatSync(file).mode & 0o100) !== 0 })
  }
  return files
}

/** Replaces a file atomically. */
export function writeFile(file: string, { content, isExecutable }: File): void {
  const temporary = path.join(path.dirname(file), '.next')
  fs.mkdirSync(path.dirname(file), { recursive: true })
  fs.writeFileSync(temporary, content, { mode: isExecutable ? 0o755 : 0o644 })
  fs.renameSync(temporary, file)
}

export const isConfigFile = (name: string): boolean => /^(?:common|hosts\/\w+)\/[^/]+\.json5?$/.test(name)

/**
 * Edits a directory as a careful operator would. Scripts arrive before the config files that name them. They stay if a
 * config file changes, since the agent delays the removal of their checks.
 */
export function editByHand(directory: string, files: Files): void {
  const changed = differingPaths(readFiles(directory), files)
  const configs = changed.filter(isConfigFile)
  const others = changed.filter(name => !isConfigFile(name) && (files.has(name) || configs.length === 0))
  for (const name of [...others, ...configs]) {
    const file = files.get(name)
    if (file === undefined) fs.rmSync(path.join(directory, name))
    else writeFile(path.join(directory, name), file)
  }
}
