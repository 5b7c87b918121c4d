import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Clock } from '../../../../lib/async/clock.js'
import { pause } from '../../../../lib/async/pause.js'
import { MusterError } from '../../../../lib/errors.js'
import { replaceFile } from '../../../../lib/fs/durable-files.js'
import { ensureFolder } from '../../../../lib/fs/folder.js'
import { dataFolder } from '../arguments.js'
import { pollIntervalMs } from '../state-machine/timing.js'
import type { EtcdStart, EtcdState } from '../types.js'
import { hasEtcdData, moveDataAside } from './data-directory.js'
import { seedDatabase } from './seed-database.js'
import { startsAtSnapshot } from './wal-recovery.js'

/*
 * Bootstraps an etcd cluster at a given revision instead of 1, so that Consul indexes do not go backward. The first
 * member starts on a seeded database: one that has no keys but is already at that revision.
 */

const snapshotFolder = (directory: string): string => join(dataFolder(directory), 'member', 'snap')

/** Seeds a new member's database at `revision`; without one, etcd creates its own. Call only while no etcd runs. */
export async function prepareDatabase(directory: string, revision: number | undefined): Promise<void> {
  if (hasEtcdData(directory)) return
  const file = join(snapshotFolder(directory), 'db')
  // A database from an earlier attempt would give this member other revisions than its cluster.
  if (existsSync(file)) moveDataAside(directory)
  if (revision === undefined) return
  ensureFolder(snapshotFolder(directory), 0o700)
  await replaceFile(file, seedDatabase(revision))
}

/**
 * Waits until a seeded etcd has taken a Raft snapshot, then restarts it. The seeded revision is only in the database,
 * so a new member that replayed the Raft log would count revisions from 1. After the restart the log starts at the
 * snapshot, so new members receive a copy of the database instead.
 */
export async function restartFromSnapshot(
  etcd: { readonly state: EtcdState; start(start: EtcdStart): Promise<void>; stop(): Promise<void> },
  directory: string,
  clock: Clock,
): Promise<void> {
  const isUp = (): boolean => etcd.state === 'starting' || etcd.state === 'running'
  // Only the WAL shows the snapshot in every version: etcd 3.8 writes no file for it. Reading can fail while etcd
  // writes.
  while (isUp() && !(await startsAtSnapshot(directory).catch(() => false))) await pause(clock, pollIntervalMs.starting)
  const wasUp = isUp()
  await etcd.stop()
  if (!wasUp || !(await startsAtSnapshot(directory)))
    throw new MusterError('ETCD_FAILED', 'etcd stopped before it had written its first Raft snapshot', {
      hint: `see its log in ${directory}`,
    })
  await etcd.start({ how: 'restart' })
}
