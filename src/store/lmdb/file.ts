import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  fstatSync,
  ftruncateSync,
  linkSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'
import { flushFolderSync, removeTemporaries } from '../../lib/fs/durable-files.js'
import { errorCode, errorMessage, unlessThrows } from '../../lib/errors.js'
import { kindOf } from '../../lib/fs/small-files.js'
import { lockFileError } from './errors.js'

/*
 * Creates and checks the files in an LMDB store's directory.
 */

/** Fixed instead of the system's, so that files and key limits are the same everywhere. */
export const pageSize = 4096

export const dataFile = (directory: string): string => join(directory, 'data.mdb')

/** LMDB's lock file, which coordinates processes. */
export const lockFile = (directory: string): string => join(directory, 'lock.mdb')

/**
 * Returns what is wrong with a store's files, before they are opened. Returns undefined if they are regular files and
 * the data file is not empty, or if neither exists. A new data file appears atomically (see {@link installDataFile}),
 * so an empty one was truncated.
 */
export function storeFilesError(directory: string): string | undefined {
  const data = statSync(dataFile(directory), { throwIfNoEntry: false })
  const lock = statSync(lockFile(directory), { throwIfNoEntry: false })
  for (const [name, file] of [
    ['data.mdb', data],
    ['lock.mdb', lock],
  ] as const) {
    if (file !== undefined && !file.isFile()) return `${name} is ${kindOf(file)} and not a file`
  }
  if (data === undefined)
    return lock === undefined ? undefined : 'data.mdb is missing, and lock.mdb shows that it existed'
  // Every data file begins with two meta pages.
  if (data.size >= 2 * pageSize) return undefined
  return `data.mdb is ${data.size === 0 ? 'empty' : 'truncated'} (${data.size} bytes)`
}

export const hasDataFile = (directory: string): boolean => existsSync(dataFile(directory))

export const temporarySuffix = '.new.tmp'

/** Removes the temporary files of a killed process from a store's directory. The caller must hold its lock. */
export function removeTemporaryFiles(directory: string): void {
  removeTemporaries(directory)
  for (const name of readdirSync(directory)) {
    if (name.endsWith(temporarySuffix)) rmSync(join(directory, name), { recursive: true, force: true })
  }
}

/** Moves a new store's data file into place, unless another process created one first. */
export function installDataFile(from: string, directory: string): void {
  try {
    linkSync(dataFile(from), dataFile(directory))
  } catch (error) {
    if (errorCode(error) === 'EEXIST') return
    // Not every file system supports hard links.
    renameSync(dataFile(from), dataFile(directory))
  }
  flushFolderSync(directory)
}

/** Identifies the opened data file, to detect that it was replaced. */
export interface DataFileIdentity {
  readonly path: string
  readonly dev: number
  readonly ino: number
}

export function dataFileIdentity(directory: string): DataFileIdentity {
  const path = dataFile(directory)
  const { dev, ino } = statSync(path)
  return { path, dev, ino }
}

/** Returns why the open data file is not the one in the directory, or undefined if it is. */
export function fileMovedReason({ path, dev, ino }: DataFileIdentity): string | undefined {
  try {
    const stat = statSync(path, { throwIfNoEntry: false })
    if (stat === undefined) return 'its data.mdb was removed or moved away'
    return stat.dev === dev && stat.ino === ino ? undefined : 'its data.mdb was replaced by another file'
  } catch (error) {
    return `its data.mdb cannot be reached (${errorMessage(error)})`
  }
}

/** LMDB's lock file is 8 KiB with the default number of readers; the rest covers file system overhead. */
const lockFileBytes = 64 * 1024

/**
 * LMDB extends its lock file and writes to it through a memory map, which kills the process on a full disk. Checks for
 * space first, unless the file already has a block. On a read-only disk, LMDB needs no lock file.
 * @throws MusterError STORE_FULL or STORE_FAILED
 */
export function assertLockFileWritable(directory: string): void {
  const probe = join(directory, 'room.tmp')
  const file = statSync(lockFile(directory), { throwIfNoEntry: false })
  try {
    accessSync(file === undefined ? directory : lockFile(directory), constants.W_OK)
    if (file !== undefined && file.blocks > 0) return
    try {
      writeFileSync(probe, Buffer.alloc(lockFileBytes), { mode: 0o600, flush: true })
    } finally {
      rmSync(probe, { force: true })
    }
  } catch (error) {
    if (errorCode(error) !== 'EROFS' || !hasDataFile(directory)) throw lockFileError(lockFile(directory), error)
  }
}

/** Returns the system error if a file of the store is on a read-only file system. */
export function readOnlyError(directory: string): Error | undefined {
  for (const file of [lockFile(directory), dataFile(directory)]) {
    try {
      accessSync(file, constants.W_OK)
    } catch (error) {
      if (error instanceof Error && errorCode(error) === 'EROFS') return error
    }
  }
  return undefined
}

/**
 * Reading a mapped page past the end of the file kills the process silently. Pads a truncated file with zeros to the
 * length that its latest transaction expects, so that LMDB reports corruption instead.
 */
export function padTruncatedFile(directory: string, lastPage: number): void {
  const expectedSize = (lastPage + 1) * pageSize
  if (statSync(dataFile(directory)).size < expectedSize) truncateSync(dataFile(directory), expectedSize)
}

/**
 * Returns the error that prevents the data file from growing by `bytes`, or undefined. LMDB reports a partial write,
 * the first symptom of a full disk, as a generic I/O error; a trial append distinguishes them. The appended bytes lie
 * beyond the pages in use and are truncated again. No transaction may be in progress.
 */
export function probeFileGrowth(directory: string, bytes: number): unknown {
  const file = unlessThrows(() => openSync(dataFile(directory), 'r+'))
  if (file === undefined) return undefined
  const { size } = fstatSync(file)
  const block = Buffer.alloc(64 * 1024)
  try {
    for (let at = size; at < size + bytes;) at += writeSync(file, block, 0, block.length, at)
    return undefined
  } catch (error) {
    return error
  } finally {
    truncateAndClose(file, size)
  }
}

function truncateAndClose(file: number, size: number): void {
  try {
    ftruncateSync(file, size)
  } catch {
    // LMDB ignores the bytes beyond its pages.
  }
  closeSync(file)
}
