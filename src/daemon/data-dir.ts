import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { openPersistence, type Persistence } from '../agent/index.js'
import type { Clock } from '../common/clock.js'
import { MusterError, errorCode, errorMessage } from '../common/errors.js'
import { assertWritable, ensureFolder } from '../common/folder.js'
import { checkFormat, formatMarker } from '../common/data-format.js'
import { removeTemporaries, replaceFileSync } from '../common/durable-files.js'
import { readSmallFile } from '../common/small-files.js'
import { uploadSuffix } from '../http/index.js'
import type { Logger } from '../telemetry/index.js'

/**
 * Opens what the agent keeps in its data directory, which is made where it is missing.
 * @throws MusterError DATA_DIR when it cannot be used, and what to do about it; DATA_FORMAT when it is too new.
 */
export function openDataDir(dataDir: string, clock: Clock, log: Logger): Persistence {
  try {
    ensureFolder(dataDir, 0o700)
    checkDataDirFormat(dataDir)
    assertWritable(dataDir)
    return openPersistence(dataDir, clock, log)
  } catch (error) {
    if (error instanceof MusterError && error.code === 'DATA_FORMAT') throw error
    throw new MusterError('DATA_DIR', `cannot use the data directory ${dataDir}: ${errorMessage(error)}`, {
      cause: error,
      hint: remedy(dataDir, error),
    })
  }
}

/** The folder of a single server's catalog in the data directory. */
export const storeFolder = 'store'

const formatFile = 'format.json'

const checkDataDirFormat = (dataDir: string): boolean =>
  checkFormat(readSmallFile(path.join(dataDir, formatFile)), `the data directory ${dataDir}`)

/** Stores the format marker of a locked data directory. A full disk does not stop the agent: the next start retries. */
export function markFormat(dataDir: string, log: Logger): void {
  if (!checkDataDirFormat(dataDir)) return
  try {
    replaceFileSync(path.join(dataDir, formatFile), formatMarker)
  } catch (error) {
    log.warn('cannot write the format marker of the data directory', { error: errorMessage(error) })
  }
}

/** Whether a node with this directory has run before. */
export const isKnownNode = (dataDir: string): boolean => fs.existsSync(path.join(dataDir, 'node-id'))

/**
 * Folders of a data directory in which files are made, and which of those that end with `tmp` are remains: in the
 * directory itself only our own.
 */
const folders: readonly { readonly folder: string; readonly names?: readonly string[] }[] = [
  { folder: '', names: [formatFile, 'node-id', 'role.json', 'servers.json', 'known-servers.json'] },
  { folder: 'registered' },
  { folder: 'services' },
  { folder: 'checks' },
  { folder: 'checks/state' },
  { folder: 'config' },
  { folder: 'etcd', names: ['members.json'] },
]

/**
 * Removes the files that an agent was writing when it was killed. Called once it is known that no other agent uses the
 * directory, as far as that can be known.
 */
export function removeRemains(dataDir: string, log: Logger): void {
  const removed = folders.flatMap(({ folder, names }) =>
    removeTemporaries(
      path.join(dataDir, folder),
      name =>
        names === undefined
        || names.some(one => name === `${one}.tmp`)
        || (folder === '' && name.endsWith(uploadSuffix)),
    ),
  )
  if (removed.length > 0)
    log.info('removed temporary files left by a killed agent', { files: removed.length, first: removed[0] })
}

function remedy(dataDir: string, error: unknown): string {
  if (error instanceof MusterError && error.hint !== undefined) return error.hint
  switch (errorCode(error)) {
    case 'EACCES':
    case 'EPERM':
      return `make the directory and its contents writable by the user "${user()}", for example with chown -R, or choose another with -data-dir`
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

/** A process in a container may run as a number that has no name. */
function user(): string {
  try {
    return os.userInfo().username
  } catch {
    return String(process.getuid?.() ?? '')
  }
}
