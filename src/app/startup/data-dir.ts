import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { openPersistence, type Persistence } from '../../agent/index.js'
import { replacedStatesFolder } from '../../backup/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { MusterError, errorCode, errorMessage, unlessThrows } from '../../lib/errors.js'
import { lockInSystem, lockWithOwnerFile } from '../../lib/fs/directory-lock.js'
import { assertWritable, ensureFolder } from '../../lib/fs/folder.js'
import { writeOrRetry } from '../../lib/fs/failed-writes.js'
import { markerNeedsWriting, formatMarker } from '../../store/data-format.js'
import { removeTemporaries, replaceFileSync } from '../../lib/fs/durable-files.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { inheritsPermissions, makePrivateSync } from '../../lib/fs/private-files.js'
import { platform } from '../../lib/platform/index.js'

/**
 * Opens the agent's persisted state, creating the data directory if needed.
 * @throws MusterError DATA_DIR, with a hint, if the directory is unusable; DATA_FORMAT if its format is too new
 */
export function openDataDir(dataDir: string, clock: Clock, log: Logger): Persistence {
  try {
    createDataDir(dataDir)
    checkDataDirFormat(dataDir)
    assertUsable(dataDir)
    ignoreInGit(dataDir, log)
    return openPersistence(dataDir, clock, log)
  } catch (error) {
    if (error instanceof MusterError && error.code === 'DATA_FORMAT') throw error
    throw new MusterError('DATA_DIR', `cannot use the data directory ${dataDir}: ${errorMessage(error)}`, {
      cause: error,
      hint: hintFor(dataDir, error),
    })
  }
}

/**
 * Keeps other agents out of the data directory, and returns the function that releases it. On a disk that fails, the
 * agent runs without the lock.
 * @throws MusterError DATA_DIR_LOCKED
 */
export function lockDataDir(dataDir: string, log: Logger): () => void {
  try {
    return lockInSystem(dataDir, 'DATA_DIR_LOCKED') ?? lockWithOwnerFile(dataDir, 'DATA_DIR_LOCKED').release
  } catch (error) {
    if (error instanceof MusterError) throw error
    log.warn('cannot lock the data directory', { error: errorMessage(error) })
    return () => undefined
  }
}

/** A directory that is read-only from its first use on is a wrong setting. Later, the cause is a disk that fails. */
function assertUsable(dataDir: string): void {
  const check = (): void => {
    assertWritable(dataDir)
  }
  if (isKnownNode(dataDir) || fs.existsSync(path.join(dataDir, formatFile))) writeOrRetry(dataDir, check)
  else check()
}

function createDataDir(dataDir: string): void {
  const isNew = !fs.existsSync(dataDir)
  ensureFolder(dataDir, 0o700)
  try {
    if (isNew) makePrivateSync(dataDir, true)
  } catch (error) {
    // So that the next start tries again.
    fs.rmdirSync(dataDir)
    throw error
  }
}

/** The default directory is below the working directory, which is often a git work tree. */
function ignoreInGit(dataDir: string, log: Logger): void {
  const file = path.join(dataDir, '.gitignore')
  try {
    if (!fs.existsSync(file)) replaceFileSync(file, '# The data directory of muster holds secrets.\n*\n')
  } catch (error) {
    log.warn('cannot write the .gitignore of the data directory', { error: errorMessage(error) })
  }
}

/** Logs a warning if the tokens and keys in the directory would inherit permissions that let any user read them. */
export function warnIfDataDirShared(dataDir: string, log: Logger): void {
  try {
    if (dataDir === '' || !inheritsPermissions() || !platform.files.isShared(dataDir)) return
    log.warn('every user of this machine can access the data directory, which holds tokens and keys', {
      dataDir,
      remedy: 'restrict it as docs/windows-and-macos.md shows, or let the agent create it',
    })
  } catch (error) {
    log.warn('cannot read the permissions of the data directory', { dataDir, error: errorMessage(error) })
  }
}

/** The subdirectory that holds a single server's catalog. */
export const storeFolder = 'store'

export const keyringPath = (dataDir: string): string => path.join(dataDir, 'serf', 'local.keyring')

const formatFile = 'format.json'

function checkDataDirFormat(dataDir: string): boolean {
  const file = path.join(dataDir, formatFile)
  return markerNeedsWriting(readSmallFile(file), `the data directory ${dataDir}`, file)
}

/** Stores the format marker of a locked data directory. A failure does not stop the agent. */
export function markFormat(dataDir: string, log: Logger): void {
  if (!checkDataDirFormat(dataDir)) return
  try {
    const file = path.join(dataDir, formatFile)
    writeOrRetry(file, () => {
      replaceFileSync(file, formatMarker)
    })
  } catch (error) {
    log.warn('cannot write the format marker of the data directory', { error: errorMessage(error) })
  }
}

/** Whether a node has run with this directory before. */
const isKnownNode = (dataDir: string): boolean => fs.existsSync(path.join(dataDir, 'node-id'))

/**
 * Subdirectories that may contain temporary files. If `names` is set, only the `.tmp` files of those names are removed,
 * so that files of other programs are left alone.
 */
const folders: readonly { readonly folder: string; readonly names?: readonly string[] }[] = [
  {
    folder: '',
    names: [
      formatFile,
      'node-id',
      'role.json',
      'servers.json',
      'known-servers.json',
      'known-addresses.json',
      'cluster-id',
      'write-probe',
    ],
  },
  { folder: 'registered' },
  { folder: 'services' },
  { folder: 'checks' },
  { folder: 'checks/state' },
  { folder: 'config' },
  { folder: replacedStatesFolder },
  { folder: 'etcd', names: ['members.json'] },
]

/**
 * Removes the temporary files left by a killed agent. Call it only after establishing, as far as possible, that no
 * other agent uses the directory.
 */
export function removeStaleTempFiles(dataDir: string, log: Logger): void {
  const removed = folders.flatMap(({ folder, names }) =>
    removeTemporaries(
      path.join(dataDir, folder),
      name => names === undefined || names.some(one => name === `${one}.tmp`),
    ),
  )
  if (removed.length > 0)
    log.info('removed temporary files left by a killed agent', { files: removed.length, first: removed[0] })
}

function hintFor(dataDir: string, error: unknown): string {
  if (error instanceof MusterError && error.hint !== undefined) return error.hint
  switch (errorCode(error)) {
    case 'EACCES':
    case 'EPERM':
      return `make the directory and its contents writable by the user "${user()}", for example with ${platform.advice.changeOwner}, or choose another with -data-dir`
    case 'ENOTDIR':
    case 'EEXIST':
      return `${dataDir} must be a directory: choose another path with -data-dir, or remove the file at that path`
    case 'ENOSPC':
    case 'EDQUOT':
      return 'free up space on that disk, or use -data-dir to choose a directory on another disk'
    default:
      return 'choose a writable directory with -data-dir'
  }
}

/** Returns the user name, or the UID if it has no name, as is common in containers. */
function user(): string {
  return unlessThrows(() => os.userInfo().username) ?? String(process.getuid?.() ?? '')
}
