import type { Disk } from '../disk/disk.js'
import type { DiskFile } from '../disk/read-file.js'
import { eventAt, isRecent, type DeploymentEvent, type Moment } from './deployment.js'
import type { FileMemory, Memory, SettlingFile } from './memory.js'

/** How long a changed HCL file may still be incomplete, in ms. A partly written HCL file can be valid. */
const settleDelayMs = 2000

/** A file on the disk, and what the last load knew about it. */
export interface CurrentFile {
  readonly file: DiskFile
  readonly before: FileMemory | undefined
}

/** How the disk differs from the memory. */
export interface Changes {
  /** All files in merge order, followed by the values of `-hcl`. */
  readonly files: readonly CurrentFile[]
  /** The files that have appeared or were written since the last load. */
  readonly saved: readonly DiskFile[]
  /** The paths in the memory that the disk lacks. */
  readonly gone: readonly string[]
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
export function findChanges(memory: Memory, disk: Disk, moment: Moment): Changes {
  const withMemory = (file: DiskFile): CurrentFile => ({ file, before: memory.files.get(file.path) })
  const onDisk = [...disk.files.values()].map(withMemory)
  const files = onDisk.concat(disk.fragments.map(withMemory))
  const saved = onDisk.filter(one => isSaved(one, memory))
  const gone = gonePaths(memory, files)
  const savedFiles = saved.map(({ file }) => file)
  const { deletions, renames } = delayedDeletions(memory, gone, savedFiles, moment)
  return { files, saved: savedFiles, gone, deletions, renames, settling: settlingFiles(memory, saved, moment) }
}

function isSaved({ file, before }: CurrentFile, { deletions }: Memory): boolean {
  if (before === undefined || deletions.has(file.path)) return true
  return file.hash !== before.file.hash || file.signature !== before.file.signature
}

function gonePaths(memory: Memory, files: readonly CurrentFile[]): readonly string[] {
  const known = files.filter(({ before }) => before !== undefined)
  if (known.length === memory.files.size) return []
  const present = new Set(known.map(({ file }) => file.path))
  return [...memory.files.keys()].filter(path => !present.has(path))
}

/** A deleted file runs until the deployment ends, since a tool may delete files and copy them again. */
function delayedDeletions(memory: Memory, gone: readonly string[], saved: readonly DiskFile[], moment: Moment) {
  const deletions = new Map<string, DeploymentEvent>()
  const renames: Rename[] = []
  if (!moment.mayDelay) return { deletions, renames }
  const valid = saved.filter(({ content }) => content.ok && !content.blank)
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
  for (const { file, before } of saved) {
    const { path, format, content } = file
    if (format !== 'hcl' || content === (settling.get(path)?.content ?? before?.running)) continue
    const mayBeIncomplete = content.ok && !content.blank && !/^\s*\{/.test(content.text)
    if (mayBeIncomplete) settling.set(path, { content, endsAt: now + settleDelayMs })
    else settling.delete(path)
  }
  return new Map([...settling].filter(([, { endsAt }]) => now < endsAt))
}
