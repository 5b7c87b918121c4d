import { dirname } from 'node:path'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { isDiskFailure, writeRemedy } from '../../lib/fs/failed-writes.js'
import { platform } from '../../lib/platform/index.js'
import { emptyStartSteps } from '../empty-start.js'

/*
 * Converts LMDB and file system failures to store errors with a hint for the operator.
 */

/** Out-of-space codes, as numbers from LMDB (the system's, MDB_MAP_FULL and MDB_TXN_FULL) and as names from Node. */
const fullCodes = new Set<unknown>([...platform.files.diskFullNumbers, -30792, -30788, 'ENOSPC', 'EDQUOT', 'EFBIG'])

/**
 * LMDB codes for a foreign or corrupt file: MDB_CORRUPTED, MDB_PAGE_NOTFOUND, MDB_INVALID, MDB_VERSION_MISMATCH, and
 * MDB_BAD_TXN, with which the first write fails if the list of free pages is unreadable.
 */
const corruptCodes = new Set<unknown>([-30796, -30797, -30793, -30794, -30782])

const codeOf = (error: unknown): unknown =>
  typeof error === 'object' && error !== null && 'code' in error ? error.code : undefined

/** Whether the error is EIO, which LMDB also returns for a partial write. */
export const isIoError = (error: unknown): boolean => codeOf(error) === 5

/** Whether the disk is full, read-only (30 is EROFS) or broken. */
export const isDiskError = (error: unknown): boolean =>
  fullCodes.has(codeOf(error)) || isIoError(error) || codeOf(error) === 30 || isDiskFailure(error)

/**
 * Returns the cause of a rejected LMDB write. The package rejects with a generic message and puts the cause in a
 * separate promise, which must always be awaited to avoid an unhandled rejection.
 */
export async function causeOfRejection(rejection: unknown): Promise<unknown> {
  if (typeof rejection !== 'object' || rejection === null || !('commitError' in rejection)) return rejection
  try {
    await rejection.commitError
    return rejection
  } catch (cause) {
    return cause
  }
}

export const noRoom = (directory: string, reason: string, cause?: unknown): MusterError =>
  new MusterError('STORE_FULL', `no room to write to the store in ${directory}: ${reason}`, {
    status: 503,
    cause,
    hint: `free space on the disk of ${directory}, or delete keys; no data was lost, and writes resume automatically`,
  })

/** Converts a write error to STORE_FULL (later writes may succeed) or STORE_FAILED. */
export function writeFailed(directory: string, cause: unknown): MusterError {
  // The details of the page differ for each attempt, which would make one failure look like many.
  const reason = errorMessage(cause).replace(/: Attempting to write page.*/, '')
  if (fullCodes.has(codeOf(cause))) return noRoom(directory, reason, cause)
  return new MusterError('STORE_FAILED', `writing to the store in ${directory} failed: ${reason}`, {
    status: 503,
    cause,
    hint: 'check the disk and the kernel log, and that the file system is mounted read-write; acknowledged writes are safe, and writes resume automatically',
  })
}

/** Converts an error from opening the store. */
export function openFailed(directory: string, cause: unknown): MusterError {
  if (cause instanceof MusterError) return cause
  const code = codeOf(cause)
  if (fullCodes.has(code)) return writeFailed(directory, cause)
  if (corruptCodes.has(code)) return corrupt(directory, errorMessage(cause), cause)
  return new MusterError('STORE_FAILED', `cannot open the store in ${directory}: ${errorMessage(cause)}`, {
    cause,
    hint: `${directory} must be a directory, and the agent's user must be able to write to it and to its files; if you have copied them, check their owner`,
  })
}

/** Without its lock file, LMDB could not keep a second process from overwriting the pages that this one reads. */
export function lockFileError(file: string, cause: unknown): MusterError {
  const isFull = fullCodes.has(codeOf(cause))
  const message = `cannot write ${file}, the lock file of the store: ${errorMessage(cause)}`
  const hint = `${isFull ? 'free space on that disk' : writeRemedy(cause)}, and start the agent again; no data was lost`
  return new MusterError(isFull ? 'STORE_FULL' : 'STORE_FAILED', message, { cause, hint })
}

/** The store's files exist but are corrupt. */
export const corrupt = (directory: string, reason: string, cause?: unknown, extraHint = ''): MusterError =>
  new MusterError('STORE_FAILED', `the store in ${directory} is damaged: ${reason}`, {
    cause,
    hint: `replace ${directory} with a backup; or move it away, ${emptyStartSteps(dirname(directory))}${extraHint}`,
  })

/** The open files are not the ones in the store's directory, so writes would be lost on the next start. */
export const fileMovedCode = 'STORE_DISPLACED'
export const fileMovedError = (directory: string, reason: string): MusterError =>
  new MusterError(fileMovedCode, `the store in ${directory} is rejecting writes: ${reason}, so writes would be lost`, {
    hint: `put the directory back; if it is gone, run "muster snapshot save FILE" before you restart the agent, which has the only copy of the data`,
  })

/** Another program or a newer version wrote the database. */
export const unknownFormat = (directory: string, found: string, supported: string): MusterError =>
  new MusterError('STORE_FORMAT', `the store in ${directory} has format ${found}, this version reads ${supported}`, {
    hint: 'run the version of muster that wrote it, or use another data-dir',
  })
