import fs from 'node:fs'
import path from 'node:path'
import { commandClock } from '../lib/async/clock.js'
import { pause } from '../lib/async/pause.js'
import { errorCode, errorMessage } from '../lib/errors.js'
import { canonicalPath, isInside } from '../lib/fs/paths.js'
import { kindOf } from '../lib/fs/small-files.js'
import { lengthError, maxKvKeyBytes } from '../model/catalog/name-limits.js'
import type { PrivateFiles } from './private/private-files.js'
import { isExplorerFile, isNotTemporaryFile } from './read/listing.js'
import type { ObjectDefinition } from './types.js'

/** Maximum files and subdirectories in a directory of keys. */
const maxKeyFiles = 50_000
/** Maximum total size of the files in a directory of keys. Each server holds them in memory besides the KV store. */
const maxKeyFileBytes = 64 * 1024 * 1024

/** A file, or a directory in which each file is a key. */
export interface KeySource {
  readonly path: string
  readonly isDirectory: boolean
  /** The prefix of the keys, or the key of a single file. */
  readonly prefix: string
  readonly maxValueSize: number
  /** What must not become a key. Absent where no agent is involved. */
  readonly privateFiles?: PrivateFiles | undefined
}

export interface KeyFileError {
  readonly name: string
  readonly type: 'error'
  readonly reason: string
  readonly code: 'missing-file' | 'unreadable' | 'bad-file' | 'private-file'
}

/** `name` is the path within the source with `/` as its separator, and '' for the source itself. */
export type KeyFileEntry =
  | {
      readonly name: string
      readonly type: 'file' | 'directory'
      readonly path: string
      readonly stats: fs.Stats
      readonly isLink: boolean
    }
  | KeyFileError

/** Adds the slash that separates a non-empty prefix from the names of files. */
export const directoryPrefix = (written: string): string => written.replace(/[^/]$/, '$&/')

export const childName = (parent: string, name: string): string => (parent === '' ? name : `${parent}/${name}`)

/** The temporary files of vim and sed can have these names, but so can a key, such as `sedentary`. */
const ambiguousName = /^(?:4913|sed[a-z]{6})$/
/** Far longer than those programs need to write a value, in milliseconds. */
const temporaryFileMs = 500

/** Hidden names and backup files are not keys: a checkout has `.git`, a ConfigMap `..data`, and an editor `name~`. */
export const isHiddenName = (name: string): boolean => !isNotTemporaryFile(name) && !ambiguousName.test(name)

/** Waits until a new file with an ambiguous name is too old to be temporary, and returns whether it is gone by then. */
export function isTemporaryFile(entry: KeyFileEntry): false | Promise<boolean> {
  if (entry.type !== 'file' || !ambiguousName.test(path.basename(entry.path))) return false
  const remainingMs = Math.min(temporaryFileMs, entry.stats.ctimeMs + temporaryFileMs - commandClock.now())
  return remainingMs > 0 && pause(commandClock, remainingMs).then(() => !fs.existsSync(entry.path))
}

/**
 * Yields what exists at or below `name`, each directory before its entries, without reading any file. Nothing is
 * yielded for a name that does not exist, unless it is the source itself.
 */
export function* walkKeyFiles(source: KeySource, name = '', ancestors?: readonly string[]): Generator<KeyFileEntry> {
  const entry = keyFileEntry(source, name)
  if (entry === undefined) return
  if (entry.type !== 'directory') {
    yield entry
    return
  }
  // Windows' inode numbers are too large for a number to tell neighbors apart.
  const id = canonicalPath(entry.path)
  const above = ancestors ?? directoriesAbove(source, name)
  if (above.includes(id)) {
    yield { name, type: 'error', code: 'bad-file', reason: `${entry.path} is a link to a directory that contains it` }
    return
  }
  const what = source.privateFiles?.describeDirectory(id, source.path)
  if (what !== undefined) {
    yield excluded(name, entry.path, `is ${what}`)
    return
  }
  yield entry
  let names: readonly string[] = []
  try {
    names = fs.readdirSync(entry.path)
  } catch (error) {
    yield unreadable(name, entry.path, error)
  }
  for (const child of names)
    if (!isHiddenName(child)) yield* walkKeyFiles(source, childName(name, child), [...above, id])
}

function directoriesAbove(source: KeySource, name: string): readonly string[] {
  const steps = name === '' ? [] : name.split('/')
  return steps.map((_, i) => canonicalPath(path.join(source.path, ...steps.slice(0, i))))
}

/** Describes one name of a source. Links are followed only within it. */
export function keyFileEntry(source: KeySource, name: string): KeyFileEntry | undefined {
  const file = path.join(source.path, name)
  const invalid = (reason: string): KeyFileEntry => ({ name, type: 'error', code: 'bad-file', reason })
  let isLink = false
  try {
    const own = fs.lstatSync(file)
    isLink = own.isSymbolicLink()
    if (isLink && name !== '' && !isVisibleIn(source, fs.realpathSync.native(file)))
      return invalid(`${file} is a link that leads out of the directory, or to a hidden file`)
    const stats = isLink ? fs.statSync(file) : own
    const reason = validate(source, name, file, stats)
    return reason === undefined
      ? { name, type: stats.isFile() ? 'file' : 'directory', path: file, stats, isLink }
      : invalid(reason)
  } catch (error) {
    if (!['ENOENT', 'ENOTDIR'].includes(errorCode(error) ?? '')) return unreadable(name, file, error)
    if (name === '' || isLink)
      return {
        name,
        type: 'error',
        code: 'missing-file',
        reason: `${file} ${isLink ? 'is a link to nothing' : 'does not exist'}`,
      }
    // Node.js lists such a name with replacement characters, under which it cannot be found.
    return name.includes('\ufffd') ? invalid(`the name of ${file} is not UTF-8`) : undefined
  }
}

function validate(
  { isDirectory, prefix, maxValueSize }: KeySource,
  name: string,
  file: string,
  stats: fs.Stats,
): string | undefined {
  const isExpected =
    name === '' ? (isDirectory ? stats.isDirectory() : stats.isFile()) : stats.isDirectory() || stats.isFile()
  if (!isExpected) return `${file} is ${kindOf(stats)}, not a ${name === '' && isDirectory ? 'directory' : 'file'}`
  if (stats.isFile() && stats.size > maxValueSize)
    return `${file} has ${stats.size} bytes, and a value may have ${maxValueSize} (limits.kv_max_value_size)`
  return lengthError('the key', prefix + name, maxKvKeyBytes)
}

/**
 * Whether a path without links is in the source and not hidden. The files of a ConfigMap are in a directory whose name
 * starts with two dots.
 */
export function isVisibleIn(source: KeySource, target: string): boolean {
  const root = fs.realpathSync.native(source.path)
  const steps = path.relative(root, target).split(path.sep)
  return isInside(root, target) && !steps.some(step => /^\.(?!\..)/.test(step) || isExplorerFile(step))
}

export const unreadable = (name: string, file: string, error: unknown): KeyFileError => ({
  name,
  type: 'error',
  code: 'unreadable',
  reason: `cannot read ${file}: ${errorMessage(error).replace(/, \w+ '.*'$/, '')}`,
})

export const excluded = (name: string, file: string, predicate: string): KeyFileError => ({
  name,
  type: 'error',
  code: 'private-file',
  reason: `${file} ${predicate} and is never published`,
})

/** Returns why a directory with this many entries and bytes is too large. */
export const sizeError = ({ path: directory }: KeySource, entries: number, bytes: number): string | undefined =>
  entries > maxKeyFiles || bytes > maxKeyFileBytes
    ? `${directory} has more than ${maxKeyFiles} files or ${maxKeyFileBytes / 2 ** 20} MiB`
    : undefined

/** Like {@link walkKeyFiles} for a whole source. Ends with an error if it is too large. */
export function* listKeyFiles(source: KeySource): Generator<KeyFileEntry> {
  let entries = -1
  let bytes = 0
  for (const entry of walkKeyFiles(source)) {
    bytes += entry.type === 'file' ? entry.stats.size : 0
    const reason = sizeError(source, ++entries, bytes)
    yield reason === undefined ? entry : { name: '', type: 'error', code: 'bad-file', reason }
    if (reason !== undefined) return
  }
}

/** Returns the source that an object reads its keys from, if it has one. */
export function keySourceOf(
  definition: ObjectDefinition,
  maxValueSize: number,
  privateFiles?: PrivateFiles,
): KeySource | undefined {
  const common = { prefix: definition.name, maxValueSize, privateFiles }
  if (definition.kind === 'prefix') return { ...common, path: definition.directory, isDirectory: true }
  return definition.kind === 'key' && 'file' in definition.content
    ? { ...common, path: definition.content.file, isDirectory: false }
    : undefined
}
