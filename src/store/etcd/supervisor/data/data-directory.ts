import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { errorCode, MusterError } from '../../../../lib/errors.js'
import { flushFolderSync } from '../../../../lib/fs/durable-files.js'
import { tryListFolder } from '../../../../lib/fs/folder.js'
import { dataFolder, socketName } from '../arguments.js'
import { findEtcds } from '../etcd-processes.js'
import type { DiscardOptions } from '../types.js'
import { removeMembersFile } from './member-file.js'

/*
 * Inspects and discards the member data in the directory of a server's etcd process.
 */

/** Whether an etcd directory holds a member's data: a write-ahead log, or a folder for it that cannot be read. */
export function hasEtcdData(directory: string): boolean {
  try {
    return readdirSync(join(dataFolder(directory), 'member', 'wal')).some(name => name.endsWith('.wal'))
  } catch (error) {
    return !['ENOENT', 'ENOTDIR'].includes(errorCode(error) ?? '')
  }
}

/**
 * etcd adds `.broken` to the name of a Raft snapshot that it fails to read, also for an I/O error, and then cannot
 * start without it. This lets it try again. Call only while no etcd runs.
 */
export function retryBrokenSnapshots(directory: string): void {
  const folder = join(dataFolder(directory), 'member', 'snap')
  for (const name of existsSync(folder) ? readdirSync(folder) : [])
    if (name.endsWith('.snap.broken')) renameSync(join(folder, name), join(folder, basename(name, '.broken')))
}

/** Moves the data to `former-<n>` and removes older such directories. */
export function moveDataAside(directory: string): void {
  const previous = readdirSync(directory).flatMap(name => (/^former-\d+$/.test(name) ? [Number(name.slice(7))] : []))
  const next = Math.max(0, ...previous) + 1
  if (existsSync(dataFolder(directory))) {
    renameSync(dataFolder(directory), join(directory, `former-${next}`))
    flushFolderSync(directory)
  }
  removeMembersFile(directory)
  for (const generation of previous) rmSync(join(directory, `former-${generation}`), { recursive: true, force: true })
}

/** Returns the paths of the data that was moved aside because it had diverged. Only the operator deletes it. */
export const divergedCopies = (directory: string): readonly string[] =>
  tryListFolder(directory).flatMap(name => (/^diverged-\d+$/.test(name) ? join(directory, name) : []))

function retainDivergedData(directory: string): void {
  let number = 1
  while (existsSync(join(directory, `diverged-${number}`))) number++
  renameSync(dataFolder(directory), join(directory, `diverged-${number}`))
  flushFolderSync(directory)
  removeMembersFile(directory)
}

/**
 * Moves the data aside, or deletes it with `erase`.
 * @throws MusterError ETCD_FAILED if an etcd is using it, or the system error
 */
export function discardEtcdData(directory: string, { erase = false, hasDiverged = false }: DiscardOptions = {}): void {
  if (findEtcds(directory).length > 0) throw etcdRunningError()
  if (erase) {
    rmSync(dataFolder(directory), { recursive: true, force: true })
    flushFolderSync(directory)
    removeMembersFile(directory)
  } else if (hasDiverged) retainDivergedData(directory)
  else moveDataAside(directory)
}

export const etcdRunningError = (): MusterError =>
  new MusterError('ETCD_FAILED', 'cannot move the data aside while etcd is running', { hint: 'stop it first' })

/** Removes the socket left by a killed etcd, on which etcd 3.4 fails. Call only while no etcd runs. */
export const removeSocket = (directory: string): void => {
  rmSync(join(directory, socketName), { force: true })
}
