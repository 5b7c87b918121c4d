import type { Cause } from '../../../src/config/decide/occasion.js'
import type { Write } from '../../../src/config/decide/remember.js'
import { unscannedDisk, type Disk } from '../../../src/config/disk/disk.js'
import { parseText, type DiskFile } from '../../../src/config/disk/read-file.js'
import { formatOf } from '../../../src/config/read/listing.js'

/** File contents by name: a text, JSON data, or undefined for a deletion. */
export type Edit = Readonly<Record<string, unknown>>

export const emptyDisk = (): Disk =>
  unscannedDisk({ paths: [], flags: { values: new Map(), positional: [] }, hostname: 'host' })

/** Returns what a scan would find after an edit, without a file system. */
export function edited(disk: Disk, edit: Edit): Disk {
  const files = new Map(disk.byPath)
  let { revisionFiles } = disk
  for (const [path, value] of Object.entries(edit)) {
    const text = typeof value === 'string' ? value : JSON.stringify(value)
    if (path === 'REVISION')
      revisionFiles = value === undefined ? [] : [{ directory: '.', revision: text, signature: '' }]
    else if (value === undefined) files.delete(path)
    else files.set(path, fileOf(path, text, disk))
  }
  return {
    ...disk,
    revisionFiles,
    byPath: files,
    files: [...files.values()].sort((a, b) => (a.path < b.path ? -1 : 1)),
  }
}

function fileOf(path: string, text: string, disk: Disk): DiskFile {
  const listed = { path, format: formatOf(path, undefined) ?? 'json' }
  const content = parseText(listed, text, disk.process)
  return { ...listed, content, hash: `hash of ${text}`, signature: 'any', isLink: false }
}

export const occasion = (cause: Cause, now: number, known: readonly string[] = []) => ({
  cause,
  now,
  knownServices: () => new Set(known),
})

export function store(stored: Map<string, string>, writes: readonly Write[]): void {
  for (const { key, text } of writes)
    if (text === undefined) stored.delete(key)
    else stored.set(key, text)
}
