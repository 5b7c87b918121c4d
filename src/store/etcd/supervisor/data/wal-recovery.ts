import { open, readFile, readdir, rm } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { replaceFile } from '../../../../lib/fs/durable-files.js'
import { MusterError, errorMessage } from '../../../../lib/errors.js'
import type { Logger } from '../../../../lib/telemetry/index.js'
import { dataFolder } from '../arguments.js'
import { readWalSegment, stateRecord, type EntryPosition, type RaftState, type WalSegment } from './wal-records.js'

/*
 * Reads etcd's write-ahead log (WAL) from disk, and edits it so that recovery from a lost quorum loses no write.
 */

/** The etcd versions whose WAL format the tests have appended to. */
const testedVersions = /^3\.[456]\./

/** The state that a member's write-ahead log describes. */
interface WalState {
  readonly last: EntryPosition
  readonly snapshot: EntryPosition | undefined
  readonly state: RaftState
  readonly tail: WalSegment
  readonly file: string
}

/**
 * Returns the last entry that a member wrote, committed or not; undefined if its log is unreadable. Safe while etcd
 * runs.
 * @param directory etcd's working directory
 */
export async function lastEntry(directory: string): Promise<EntryPosition | undefined> {
  return (await readLog(directory))?.last
}

/** Whether etcd's next start loads a committed Raft snapshot instead of the entries before it. */
export async function startsAtSnapshot(directory: string): Promise<boolean> {
  const log = await readLog(directory)
  return log?.snapshot !== undefined && log.snapshot.index > 0 && log.snapshot.index <= log.state.commit
}

/** Runs {@link commitWholeLog} and logs the result. Rejects with ETCD_FAILED if the WAL cannot be read or written. */
export async function recoverWal(directory: string, version: string, log: Logger): Promise<void> {
  if (!testedVersions.test(version)) {
    log.warn(`not editing the WAL of etcd ${version}, which is untested; the last writes before the outage may be lost`)
    return
  }
  try {
    const entries = await commitWholeLog(directory)
    if (entries > 0)
      log.info('recovered the last WAL entries, which this member did not know to be committed', {
        entries,
      })
  } catch (cause) {
    throw new MusterError('ETCD_FAILED', `cannot repair the etcd WAL: ${errorMessage(cause)}`, {
      hint: `make ${directory} readable and writable for the agent, with room for a copy of one WAL segment (64 MB)`,
      cause,
    })
  }
}

/**
 * Marks all entries in a member's WAL as committed, before `--force-new-cluster`. That flag drops entries above the
 * stored commit index. A member stores a new commit index only with its next write, so the flag could drop writes that
 * were already acknowledged to a client. Consul's servers recover in the same way.
 *
 * Returns the number of entries marked. Call only while no etcd runs. A WAL that does not end with a complete record is
 * left unchanged. The last segment file is first copied to `<segment>.before-recovery` in `directory`.
 */
export async function commitWholeLog(directory: string): Promise<number> {
  const log = await readLog(directory)
  if (log?.tail.isClean !== true) return 0
  const { last, state, tail, file } = log
  const uncommitted = last.index - Number(state.commit)
  if (uncommitted <= 0) return 0
  await backUp(file, directory)
  const handle = await open(file, 'r+')
  try {
    const record = stateRecord({ ...state, commit: BigInt(last.index) }, tail.checksum)
    await handle.write(record, 0, record.length, tail.end)
    await handle.datasync()
  } finally {
    await handle.close()
  }
  return uncommitted
}

/** Replaces the copy of an earlier recovery, since a segment takes 64 MB. */
async function backUp(file: string, directory: string): Promise<void> {
  const name = `${basename(file)}.before-recovery`
  await replaceFile(join(directory, name), await readFile(file))
  for (const old of await readdir(directory))
    if (old.endsWith('.before-recovery') && old !== name) await rm(join(directory, old))
}

async function readLog(directory: string): Promise<WalState | undefined> {
  const folder = join(dataFolder(directory), 'member', 'wal')
  // The names, `sequence-index.wal` in hex, sort in log order.
  const names = (await readdir(folder))
    .filter(name => name.endsWith('.wal'))
    .sort()
    .reverse()
  let tail: { readonly segment: WalSegment; readonly file: string } | undefined
  let entry: EntryPosition | undefined
  let snapshot: EntryPosition | undefined
  let state: RaftState | undefined
  for (const name of names) {
    const file = join(folder, name)
    const segment = readWalSegment(await readFile(file))
    tail ??= { segment, file }
    entry ??= segment.entry
    snapshot ??= segment.snapshot
    state ??= segment.state
    if (entry !== undefined && state !== undefined) break
  }
  const last = snapshot !== undefined && snapshot.index > (entry?.index ?? 0) ? snapshot : entry
  return last === undefined || state === undefined || tail === undefined
    ? undefined
    : { last, snapshot, state, tail: tail.segment, file: tail.file }
}
