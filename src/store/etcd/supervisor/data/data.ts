import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { flushFolderSync } from '../../../../lib/fs/durable-files.js'
import { dataFolder, socketName } from '../arguments.js'
import { forgetMembers } from './member-file.js'

/** Whether an etcd directory holds a member's data. Like etcd, this checks for a write-ahead log. */
export function hasEtcdData(directory: string): boolean {
  try {
    return readdirSync(join(dataFolder(directory), 'member', 'wal')).some(name => name.endsWith('.wal'))
  } catch {
    return false
  }
}

/** Moves the data to `former-<n>` and removes older such directories. */
export function moveDataAside(directory: string): void {
  const previous = readdirSync(directory).flatMap(name => (/^former-\d+$/.test(name) ? [Number(name.slice(7))] : []))
  const next = Math.max(0, ...previous) + 1
  if (existsSync(dataFolder(directory))) {
    renameSync(dataFolder(directory), join(directory, `former-${next}`))
    flushFolderSync(directory)
  }
  forgetMembers(directory)
  for (const one of previous) rmSync(join(directory, `former-${one}`), { recursive: true, force: true })
}

/** Removes the socket left by a killed etcd, on which etcd 3.4 fails. Call only while no etcd runs. */
export const removeSocket = (directory: string): void => {
  rmSync(join(directory, socketName), { force: true })
}
