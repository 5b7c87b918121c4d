// Compares the file system with a scan, for the watcher. A scan of the reported paths ends the difference.
import fs from 'node:fs'
import path from 'node:path'
import { readSignature, tryStat } from '../../lib/fs/file-signature.js'
import { formatOf, isNotTemporaryFile, mayWarnAbout } from '../read/listing.js'
import { revisionFileName } from '../read/revision-file.js'
import type { Disk } from './disk.js'
import { entrySignature } from './read-file.js'
import { isFailingDirectory, listRoot, locate, type Root } from './roots.js'
import { unlessThrows } from '../../lib/errors.js'

/** Whether a file was written, added or removed since it was scanned. */
export function fileDiffers(disk: Disk, file: string): boolean {
  const known = disk.byPath.get(file)
  if (known !== undefined && !disk.roots.some(isFailingDirectory)) return entrySignature(file) !== known.signature
  const found = locate(disk.roots, file)
  if (found === undefined) return false
  const { root } = found
  const signature = entrySignature(found.path)
  const name = path.basename(found.path)
  if (root.listing.folder && name === revisionFileName && revisionDiffers(disk, root)) return true
  if (isFailingDirectory(root)) return signature !== undefined && errorDiffers(disk, root)
  const scanned = disk.byPath.get(found.path)
  if (scanned !== undefined) return signature !== scanned.signature
  if (!root.listing.folder) return false
  if (!mayWarnAbout(name)) return false
  if (!disk.skipped.has(found.path)) return signature !== undefined
  // A directory, or a link to one, may have become a config file.
  return signature === undefined || (isConfigName(disk, name) && tryStat(found.path)?.isFile() !== false)
}

/** Lists the directories. Returns the paths that differ and were not scanned, and the roots that came or went. */
export function listDifferences(disk: Disk): readonly string[] {
  return disk.roots.flatMap(root => {
    const { listing } = root
    const names =
      listing.folder && listing.error === undefined ? unlessThrows(() => fs.readdirSync(root.path)) : undefined
    if (names === undefined) {
      if (errorDiffers(disk, root)) return root.path
      return listing.folder && revisionDiffers(disk, root) ? path.join(root.path, revisionFileName) : []
    }
    // Join the directory only once, since there may be thousands of names.
    const prefix = path.join(root.path, ' ').slice(0, -1)
    const others = new Set(names.filter(name => !disk.byPath.has(prefix + name) && mayWarnAbout(name)))
    const gone = listing.skipped.filter(name => !others.has(name))
    const added = [...others].filter(name => isConfigName(disk, name) || !disk.skipped.has(prefix + name))
    return [...gone, ...added, revisionFileName].map(name => prefix + name).filter(file => fileDiffers(disk, file))
  })
}

function revisionDiffers({ revisionFiles }: Disk, root: Root): boolean {
  const scanned = revisionFiles.find(({ directory }) => directory === root.path)
  return readSignature(path.join(root.path, revisionFileName)) !== scanned?.signature
}

const errorDiffers = ({ process }: Disk, root: Root): boolean =>
  listRoot(root, process.format, false).listing.error?.code !== root.listing.error?.code

const isConfigName = ({ process }: Disk, name: string): boolean =>
  isNotTemporaryFile(name) && formatOf(name, process.format) !== undefined
