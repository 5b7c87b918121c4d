import type { MemoList } from '../../lib/data/memo-list.js'
import { isFragment, type Disk } from '../disk/disk.js'
import type { DiskFile } from '../disk/read-file.js'
import { isCommentedOut } from '../read/content.js'
import type { Computations } from './computations.js'
import { currentFile, type CurrentFile } from './current-file.js'
import { eventAt, isRecent, type DeploymentEvent, type Moment } from './deployment.js'
import { settingsSourceOf, type Memory, type SettlingFile } from './memory.js'
import type { Cause } from './occasion.js'

/** How long a changed HCL file may still be incomplete, in ms. A partly written HCL file can be valid. */
const settleDelayMs = 2000

/** How the disk differs from the memory. */
export interface Changes {
  /** All files in merge order, followed by the values of `-hcl`. */
  readonly files: MemoList<CurrentFile>
  /** The files that have appeared or were written since the last load. */
  readonly saved: readonly DiskFile[]
  /** The paths in the memory that the disk lacks. */
  readonly gone: readonly string[]
  /** Those of them that the last load had not yet seen as deleted. */
  readonly deleted: readonly string[]
  /** The deletions that do not take effect yet, by path. */
  readonly deletions: ReadonlyMap<string, DeploymentEvent>
  /** The deleted files whose running content has appeared under another name. They are not among the `deletions`. */
  readonly renames: readonly Rename[]
  readonly settling: Memory['settling']
}

interface Rename {
  readonly from: string
  readonly to: string
  readonly event: DeploymentEvent
}

/** Finds what was saved, deleted and renamed, and which of these changes may be incomplete. */
export function findChanges(memory: Memory, disk: Disk, cause: Cause, moment: Moment, compute: Computations): Changes {
  const fragments = disk.fragments.map(file => currentFile(file, memory.files))
  const onDisk = compute.currentFiles(disk, memory.files)
  const reread = onDisk.filter(isReread)
  const saved = reread.filter(({ file }) => isSaved(file, memory))
  const savedFiles = saved.map(({ file }) => file)
  const gone = gonePaths(memory, disk, reread)
  const deleted = gone.filter(path => !memory.deletions.has(path))
  const { deletions, renames } = delayedDeletions(memory, gone, savedFiles, moment)
  const settling = settlingFiles(memory, saved, moment)
  const mark = (one: CurrentFile): CurrentFile => {
    if (cause === 'reload' && isCommentedOut(one.file.content)) return { ...one, isTurnedOff: true }
    return settling.has(one.file.path) ? { ...one, settingsSource: settingsSourceOf(memory, one.file.path) } : one
  }
  const mayMark = cause === 'reload' || settling.size > 0
  const files = compute.list((mayMark ? onDisk.items.map(mark) : onDisk.items).concat(fragments))
  return { files, saved: savedFiles, gone, deleted, deletions, renames, settling }
}

const isReread = (file: CurrentFile): boolean => file.isReread === true

function isSaved({ path, hash, signature }: DiskFile, { files, deletions }: Memory): boolean {
  const before = files.get(path)?.file
  return before === undefined || deletions.has(path) || hash !== before.hash || signature !== before.signature
}

function gonePaths(memory: Memory, disk: Disk, reread: readonly CurrentFile[]): readonly string[] {
  const added = reread.filter(({ file }) => !memory.files.has(file.path))
  const fragments = disk.fragments.filter(({ path }) => memory.files.has(path))
  if (memory.files.size - fragments.length + added.length === disk.files.length) return []
  return [...memory.files.keys()].filter(path => !disk.byPath.has(path) && !isFragment(disk, path))
}

/** A deleted file runs until the deployment ends, since a tool may delete files and copy them again. */
function delayedDeletions(memory: Memory, gone: readonly string[], saved: readonly DiskFile[], moment: Moment) {
  const deletions = new Map<string, DeploymentEvent>()
  const renames: Rename[] = []
  if (!moment.mayDelay) return { deletions, renames }
  // A file that replaces one with settings may have to wait as a whole, so its previous name must run until then.
  const hadSettings = (path: string): boolean => settingsSourceOf(memory, path)?.settings !== undefined
  const valid = saved.filter(({ path, content }) => content.ok && !content.blank && !hadSettings(path))
  const savedByHash = new Map(valid.map(({ hash, path }) => [hash, path]))
  for (const path of gone) {
    const event = memory.deletions.get(path) ?? eventAt(moment)
    if (!isRecent(event, moment)) continue
    const { file, running } = memory.files.get(path) ?? {}
    const to = file !== undefined && file.content === running ? savedByHash.get(file.hash) : undefined
    if (to === undefined) deletions.set(path, event)
    else renames.push({ from: path, to, event })
  }
  return { deletions, renames }
}

/** An HCL file settles once it has not changed for a while. A file in JSON's syntax is complete if it is valid. */
function settlingFiles(memory: Memory, saved: readonly CurrentFile[], { now, mayDelay }: Moment): Memory['settling'] {
  if (!mayDelay) return new Map()
  const settling = new Map<string, SettlingFile>(memory.settling)
  for (const { file, running } of saved) {
    const { path, format, content } = file
    if (format !== 'hcl' || content === (settling.get(path)?.content ?? running)) continue
    const mayBeIncomplete = content.ok && !content.blank && !/^\s*\{/.test(content.text)
    if (mayBeIncomplete) settling.set(path, { content, endsAt: now + settleDelayMs })
    else settling.delete(path)
  }
  return new Map([...settling].filter(([, { endsAt }]) => now < endsAt))
}
