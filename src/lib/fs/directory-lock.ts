import {
  closeSync,
  constants,
  linkSync,
  openSync,
  renameSync,
  rmSync,
  statSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { MusterError, errorCode, unlessThrows } from '../errors.js'
import { platform } from '../platform/index.js'
import { tryStat } from './file-signature.js'
import { createOwner, isOwnerAlive, parseOwner, releaseOwner, systemProcesses, type Owner } from './lock-owner.js'
import { readSmallFile } from './small-files.js'

/*
 * Locks that keep a second agent out of a directory.
 */

/** The code of the error that says that another process holds the lock. */
type LockedCode = 'DATA_DIR_LOCKED' | 'ETCD_LOCKED' | 'STORE_LOCKED'

export const lockedError = (code: LockedCode, directory: string, { pid }: Owner): MusterError =>
  new MusterError(code, `the directory ${directory} is in use by process ${pid}`, {
    hint: `stop that agent (pid ${pid}) first, or give this one its own -data-dir`,
  })

/**
 * Takes the operating system's lock on a directory, and returns the function that releases it. Without /proc, an owner
 * record alone cannot tell its process from a later one with the same PID. Undefined if the platform has no such lock.
 * @throws MusterError with `code`, or the system error
 */
export function lockInSystem(directory: string, code: LockedCode): (() => void) | undefined {
  const { lock } = platform.files
  if (lock === undefined) return undefined
  try {
    const descriptor = openSync(join(directory, 'owner.lock'), constants.O_RDWR | constants.O_CREAT | lock.flags, 0o600)
    return () => {
      closeSync(descriptor)
    }
  } catch (cause) {
    if (errorCode(cause) !== lock.heldCode) throw cause
    throw new MusterError(code, `the directory ${directory} is in use by another process`, {
      hint: 'stop that agent first, or give this one its own -data-dir',
      cause,
    })
  }
}

export interface DirectoryLock {
  /** Whether the locked directory has not been removed, moved or replaced. */
  isIntact(): boolean
  readonly release: () => void
}

/**
 * Locks a directory for this process with an `owner.json` file, taking over the lock of a dead process.
 * @throws MusterError with `code` while another process holds it, or the system error
 */
export function lockWithOwnerFile(directory: string, code: LockedCode): DirectoryLock {
  const file = join(directory, 'owner.json')
  const inode = String(statSync(directory, { bigint: true }).ino)
  const owner = { ...createOwner(systemProcesses), inode }
  const temporary = `${file}.${process.pid}-${owner.token}`
  const assertHolderDead = (text: string): void => {
    const holder = parseOwner(text)
    if (holder === undefined || (holder.inode ?? inode) !== inode || !isOwnerAlive(holder, systemProcesses)) return
    throw lockedError(code, directory, holder)
  }
  try {
    // On a disk that fails, the write below would hide that another agent runs.
    assertHolderDead(readOrEmpty(file))
    // `link` fails if the lock exists, and makes the complete file appear atomically.
    writeFileSync(temporary, JSON.stringify(owner), { mode: 0o600 })
    while (!tryLink(temporary, file)) {
      const text = readOrEmpty(file)
      assertHolderDead(text)
      discardStale(file, text, `${temporary}.old`)
    }
  } catch (error) {
    releaseOwner(owner)
    throw error
  } finally {
    rmSync(temporary, { force: true })
  }
  const lockStat = tryStat(file)
  const isIntact = (): boolean => {
    const stat = tryStat(file)
    return stat !== undefined && stat.ino === lockStat?.ino && stat.dev === lockStat.dev
  }
  return {
    isIntact,
    release: () => {
      releaseOwner(owner)
      try {
        if (isIntact()) rmSync(file, { force: true })
      } catch {
        // The disk is read-only. The file now names a dead owner, which counts as unlocked.
      }
    },
  }
}

function tryLink(from: string, to: string): boolean {
  try {
    linkSync(from, to)
    return true
  } catch (error) {
    if (errorCode(error) === 'EEXIST') return false
    throw error
  }
}

/** Removes a dead holder's lock file, unless another process has replaced it in the meantime. */
function discardStale(file: string, text: string, aside: string): void {
  try {
    renameSync(file, aside)
    if (readOrEmpty(aside) !== text) tryLink(aside, file)
    unlinkSync(aside)
  } catch (error) {
    if (errorCode(error) !== 'ENOENT') throw error
  }
}

const readOrEmpty = (file: string): string => unlessThrows(() => readSmallFile(file)) ?? ''
