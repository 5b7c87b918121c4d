import { linkSync, renameSync, rmSync, unlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { tryStat } from '../../../../lib/fs/file-signature.js'
import type { EtcdLogParser } from '../logs/log-parser.js'
import { MusterError, errorCode, unlessThrows } from '../../../../lib/errors.js'
import { readSmallFile } from '../../../../lib/fs/small-files.js'
import { createOwner, isOwnerAlive, parseOwner, releaseOwner, systemProcesses } from '../../../index.js'

/** Locks etcd's directory against other agents with an `owner.json` file, and tails etcd's log while it is locked. */
export class LockedDirectory {
  readonly #directory: string
  readonly #openLog: () => EtcdLogParser
  #lock: DirectoryLock | undefined
  #parser: EtcdLogParser | undefined

  constructor(directory: string, openLog: () => EtcdLogParser) {
    this.#directory = directory
    this.#openLog = openLog
  }

  /** Undefined while the directory is not locked. */
  get logParser(): EtcdLogParser | undefined {
    return this.#parser
  }

  /** Whether the path still leads to the locked directory, or none is locked. */
  get isIntact(): boolean {
    return this.#lock?.isIntact() !== false
  }

  /** @throws MusterError ETCD_LOCKED while another process holds it */
  acquire(): void {
    this.#lock ??= lockDirectory(this.#directory)
    this.#parser ??= this.#openLog()
  }

  release(): void {
    this.#parser?.close()
    this.#parser = undefined
    this.#lock?.release()
    this.#lock = undefined
  }
}

interface DirectoryLock {
  /** Whether the locked directory has not been removed, moved or replaced. */
  isIntact(): boolean
  release(): void
}

/**
 * Locks a directory for this process, taking over the lock of a dead one.
 * @throws MusterError ETCD_LOCKED while another process holds it
 */
function lockDirectory(directory: string): DirectoryLock {
  const file = join(directory, 'owner.json')
  const owner = createOwner(systemProcesses)
  const temporary = `${file}.${process.pid}-${owner.token}`
  try {
    // On a disk that fails, the write below would hide that another agent runs.
    assertHolderDead(directory, readOrEmpty(file))
    // `link` fails if the lock exists, and makes the complete file appear atomically.
    writeFileSync(temporary, JSON.stringify(owner), { mode: 0o600 })
    while (!tryLink(temporary, file)) {
      const text = readOrEmpty(file)
      assertHolderDead(directory, text)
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

/** @param text the content of the lock file */
function assertHolderDead(directory: string, text: string): void {
  const holder = parseOwner(text)
  if (holder === undefined || !isOwnerAlive(holder, systemProcesses)) return
  throw new MusterError('ETCD_LOCKED', `the directory ${directory} is in use by process ${holder.pid}`, {
    hint: `stop that agent (pid ${holder.pid}) first, or give this one its own -data-dir`,
  })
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
