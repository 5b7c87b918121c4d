import path from 'node:path'
import { errorCode } from '../errors.js'
import { isInside } from './paths.js'

/*
 * Records the files whose last write has failed, so that an agent can list them as a problem. Every writer of the data
 * directory reports here, most of them through `durable-files.ts`. Like the disk, the record is shared by the whole
 * process: an agent selects its own files by their paths.
 */

export interface FailedWrite {
  /** An absolute path. A directory stands for the files of one writer, such as the store. */
  readonly file: string
  readonly error: unknown
  /** Repeats a write that its writer does not repeat. Never throws. */
  readonly retry: (() => void) | undefined
}

/** Some files get a new name for each write, so the oldest failures are dropped beyond this number. */
const maxFailedWrites = 100

/** By file, oldest first. */
const failures = new Map<string, FailedWrite>()
const filesByError = new WeakMap<Error, string>()

/**
 * Records the result of a write. A success also cancels a pending retry, which would write older content.
 * @param error undefined if the write has succeeded
 */
export function recordWrite(file: string, error: unknown, retry?: () => void): void {
  if (error === undefined && failures.size === 0) return
  const absolute = path.resolve(file)
  const previous = failures.get(absolute)
  failures.delete(absolute)
  if (error === undefined) return
  failures.set(absolute, { file: absolute, error, retry: retry ?? previous?.retry })
  if (error instanceof Error && !filesByError.has(error)) filesByError.set(error, absolute)
  if (failures.size > maxFailedWrites) failures.delete(failures.keys().next().value ?? '')
}

/** Returns the failures at or below this path, oldest first. A failure that recurs is a new object. */
export const failedWritesIn = (location: string): readonly FailedWrite[] =>
  [...failures.values()].filter(({ file }) => isInside(location, file))

/** Returns the file of a recorded error. */
export const fileOfError = (error: unknown): string | undefined =>
  error instanceof Error ? filesByError.get(error) : undefined

/** Runs `write`, and records its success or its system error. @throws what `write` throws */
export function recordedSync(file: string, write: () => void): void {
  try {
    write()
  } catch (error) {
    if (isSystemError(error)) recordWrite(file, error)
    throw error
  }
  recordWrite(file, undefined)
}

/** Asynchronous {@link recordedSync}. */
export async function recorded<Result>(file: string, write: () => Promise<Result>): Promise<Result> {
  try {
    const result = await write()
    recordWrite(file, undefined)
    return result
  } catch (error) {
    if (isSystemError(error)) recordWrite(file, error)
    throw error
  }
}

/**
 * Runs a write without which the agent can go on. If the disk fails, the agent repeats the write until it succeeds.
 * @throws any other error, such as a missing permission
 */
export function writeOrRetry(file: string, write: () => void): void {
  const retry = (): void => {
    try {
      write()
      recordWrite(file, undefined)
    } catch (error) {
      recordWrite(file, error, retry)
    }
  }
  try {
    recordedSync(file, write)
  } catch (error) {
    if (!isDiskFailure(error)) throw error
    recordWrite(file, error, retry)
  }
}

const isSystemError = (error: unknown): boolean => error instanceof Error && 'syscall' in error

const isDiskFullError = (error: unknown): boolean => ['ENOSPC', 'EDQUOT'].includes(errorCode(error) ?? '')

/** Whether a system error means that the disk is full, read-only or broken, and not that a setting is wrong. */
export const isDiskFailure = (error: unknown): boolean =>
  isDiskFullError(error) || ['EROFS', 'EIO'].includes(errorCode(error) ?? '')

/** Returns what an operator must do about the system error of a write. */
export function writeRemedy(error: unknown): string {
  if (isDiskFullError(error)) return 'free up space on that disk, or enlarge it'
  if (isDiskFailure(error)) return 'check the kernel log for disk errors, and mount the file system read-write again'
  return "check that the directory exists, and that the agent's user may write to it and to its files"
}
