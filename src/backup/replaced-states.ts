// The copies of the states that restores have replaced, in a server's data directory.

import fs from 'node:fs/promises'
import path from 'node:path'
import type { PendingRestore } from '../catalog/index.js'
import type { Settings } from '../config/index.js'
import { errorMessage, MusterError } from '../lib/errors.js'
import { diskMargin } from '../lib/fs/disk-margin.js'
import { flushFolder } from '../lib/fs/durable-files.js'
import { ensureFolder, tryListFolder } from '../lib/fs/folder.js'
import { megabytes, saveArchive, type DiskSpace } from './archive-file.js'
import { catalogArchive, snapshotId, type ArchiveOrigin } from './catalog-archive.js'

export const replacedStatesFolder = 'before-restore'

const retained = 2

/** A sequence number, which orders the copies even if the clock jumps, and the snapshot's ID. */
const namePattern = /^(\d{1,15})_([\d-]+)\.snap$/

/** The newest comes first. */
function copiesIn(dataDir: string): readonly { file: string; sequence: number; id: string }[] {
  const folder = path.resolve(dataDir, replacedStatesFolder)
  const copies = tryListFolder(folder).flatMap(name => {
    const [, sequence, id] = namePattern.exec(name) ?? []
    return id === undefined ? [] : { file: path.join(folder, name), sequence: Number(sequence), id }
  })
  return copies.sort((a, b) => b.sequence - a.sequence)
}

/**
 * Measures the disk of the data directory for a restore. LMDB's quota is that disk, but etcd's is not.
 * @throws MusterError RESTORE_NO_ROOM if this server's etcd would fill the disk
 */
export async function spaceForRestore(
  { dataDir, engine }: Pick<Settings, 'dataDir' | 'engine'>,
  writtenBytes: number,
): Promise<DiskSpace> {
  const usage = await fs.statfs(dataDir)
  // Some file systems report no size at all.
  const free = usage.blocks === 0 ? Infinity : usage.bavail * usage.bsize
  // etcd writes each entry to its log and to its database.
  const reserved = diskMargin(usage) + (engine === 'etcd' ? 2 * writtenBytes : 0)
  if (engine !== 'etcd' || free >= reserved) return { free, reserved }
  throw new MusterError(
    'RESTORE_NO_ROOM',
    `the disk of ${dataDir} has ${megabytes(free)} free, but etcd needs ${megabytes(reserved)} for this snapshot; nothing was restored`,
    { status: 507, hint: 'free up that much space on the disk of each server' },
  )
}

/**
 * Saves the state that a restore is about to replace, and returns the absolute path of the file.
 * @throws MusterError RESTORE_NO_COPY, also if the copy takes the room that the restore needs
 */
export async function saveReplacedState(
  dataDir: string,
  { state, assertRoom }: Pick<PendingRestore, 'state' | 'assertRoom'>,
  {
    origin,
    space,
    signal,
  }: { readonly origin: ArchiveOrigin; readonly space: DiskSpace; readonly signal: AbortSignal },
): Promise<string> {
  const folder = path.resolve(dataDir, replacedStatesFolder)
  const sequence = (copiesIn(dataDir)[0]?.sequence ?? 0) + 1
  const file = path.join(folder, `${sequence}_${snapshotId(state.revision, origin)}.snap`)
  try {
    ensureFolder(folder, 0o700)
    await flushFolder(dataDir)
    await saveArchive(file, catalogArchive(state, origin), space, signal)
    assertRoom()
    return file
  } catch (cause) {
    await fs.rm(file, { force: true }).catch(() => undefined)
    const isTooLarge = cause instanceof MusterError && cause.code === 'RESTORE_NO_ROOM'
    const reason = isTooLarge ? 'the disk has no room for both that copy and the snapshot' : errorMessage(cause)
    throw new MusterError(
      'RESTORE_NO_COPY',
      `cannot save the current state in ${folder}: ${reason}; nothing was restored`,
      {
        cause,
        status: 507,
        hint: 'free up space on that disk and make the directory writable, or save the state with "muster snapshot save FILE" and restore with -no-copy (?no-copy in the API)',
      },
    )
  }
}

/**
 * Deletes all but the newest copies. A copy that cannot be deleted stays until the next call.
 * @param restoredId the ID of the snapshot that is restored, which may be one of the copies
 * @param needed the copy from before an interrupted restore
 */
export async function pruneReplacedStates(dataDir: string, restoredId: string, needed?: string): Promise<void> {
  for (const { file, id } of copiesIn(dataDir).slice(retained))
    if (id !== restoredId && path.basename(file) !== path.basename(needed ?? ''))
      await fs.rm(file, { force: true }).catch(() => undefined)
}
