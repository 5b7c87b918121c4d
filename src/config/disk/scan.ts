import path from 'node:path'
import { sameData } from '../../lib/data/plain-data.js'
import { pathLookup } from '../path-lookup.js'
import { skippedAt, type ListedFile } from '../read/listing.js'
import { readRevisionFiles } from '../read/revision-file.js'
import type { ConfigFormat } from '../read/syntax/index.js'
import type { Disk } from './disk.js'
import { entrySignature, missingFile, readFile, withCurrentReferences, type DiskFile } from './read-file.js'
import { addNames, isFailingDirectory, listRoot, locate, mayOverlap, type Root } from './roots.js'

/** The files that may have changed, as the watcher reports them. `all` is for a start and a requested reload. */
export type Changed = ReadonlySet<string> | 'all'

/** What earlier loads know about a file, also if the previous disk lacks it. */
export interface EarlierLoads {
  /** A deleted file that returns with the same bytes is not parsed again. */
  readonly lastRead: (path: string) => DiskFile | undefined
  readonly hasLastGood: (path: string) => boolean
}

interface ScanContext {
  readonly previous: Disk
  readonly earlier: EarlierLoads
  readonly isRequested: boolean
  /** The changed files, by their paths in the listings. */
  readonly reported: ReadonlySet<string>
  /** Whether no other files need to be examined. */
  readonly isIncremental: boolean
}

interface ScannedRoot {
  readonly root: Root
  readonly files: readonly DiskFile[]
}

/** Reads and parses what has changed since `previous`, with as few reads as possible. */
export function scan(previous: Disk, changed: Changed, earlier: EarlierLoads): Disk {
  const { process } = previous
  const isRequested = changed === 'all'
  // A deployment writes its revision last, so every file that is examined after this read is at least as new.
  const revisionFiles = readRevisionFiles(process.paths)
  const isNewRevision = !sameData(revisionFiles, previous.revisionFiles)
  const examinesAll = isRequested || isNewRevision

  const updated = examinesAll ? undefined : addNames(previous.roots, changed, previous.files, process.format)
  const listed = updated ?? previous.roots.map(root => listRoot(root, process.format, isRequested))
  const isIncremental = updated !== undefined

  const reported = new Set(isRequested ? [] : [...changed].flatMap(file => locate(listed, file)?.path ?? []))
  const scanned = listed.map(root => scanRoot(root, { previous, earlier, isRequested, reported, isIncremental }))
  const roots = scanned.map(({ root }) => root)

  const expanded = (files: readonly DiskFile[]): readonly DiskFile[] =>
    examinesAll ? files.map(file => withCurrentReferences(file, process)) : files
  const files = new Map<string, DiskFile>()
  for (const file of expanded(distinctFiles(scanned))) files.set(file.path, file)

  return {
    process,
    roots,
    files,
    fragments: expanded(previous.fragments),
    revisionFiles: isNewRevision ? revisionFiles : previous.revisionFiles,
    skipped: skippedEntries(roots, isIncremental ? previous.skipped : new Map(), process.format),
    lookup: pathLookup(),
  }
}

function scanRoot(root: Root, context: ScanContext): ScannedRoot {
  const { previous, isRequested } = context
  if (isFailingDirectory(root)) return withPreviousFiles(root, previous)
  const files: DiskFile[] = []
  const gone = new Set<ListedFile>()
  for (const listed of root.listing.files) {
    const file = scanFile(listed, context)
    if (file !== undefined) files.push(file)
    else if (root.listing.folder) gone.add(listed)
    else files.push(missingFile(listed))
  }
  if (gone.size === 0) return { root, files }
  // The files may be gone because their directory has just disappeared.
  const relisted = listRoot(root, previous.process.format, isRequested)
  return isFailingDirectory(relisted) ? withPreviousFiles(relisted, previous) : { root: without(root, gone), files }
}

function scanFile(listed: ListedFile, { previous, earlier, reported, isIncremental }: ScanContext) {
  const known = previous.files.get(listed.path)
  const force = reported.has(listed.path)
  if (known !== undefined && isIncremental && !force) return known
  const hasLastGood = earlier.hasLastGood(listed.path)
  return readFile(listed, { previous: known ?? earlier.lastRead(listed.path), force, hasLastGood }, previous.process)
}

const withPreviousFiles = (root: Root, previous: Disk): ScannedRoot => ({
  root,
  files: root.listing.files.flatMap(file => previous.files.get(file.path) ?? []),
})

function without(root: Root, gone: ReadonlySet<ListedFile>): Root {
  const { listing } = root
  // An entry that still exists is no regular file. It may be a link to a directory, for example.
  const others = [...gone].filter(file => entrySignature(file.path) !== undefined)
  const files = listing.files.filter(file => !gone.has(file))
  const skipped = [...listing.skipped, ...others.map(file => path.basename(file.path))]
  return { ...root, listing: { ...listing, files, skipped } }
}

/** A file that several roots list counts at its first position. */
function distinctFiles(scanned: readonly ScannedRoot[]): readonly DiskFile[] {
  const all = ([] as DiskFile[]).concat(...scanned.map(({ files }) => files))
  if (!mayOverlap(scanned.map(({ root }) => root))) return all
  const byResolvedPath = new Map<string, DiskFile>()
  for (const file of all) {
    const resolved = path.resolve(file.path)
    if (!byResolvedPath.has(resolved)) byResolvedPath.set(resolved, file)
  }
  return [...byResolvedPath.values()]
}

/** The entries in `known` are not examined again. */
function skippedEntries(roots: readonly Root[], known: Disk['skipped'], format: ConfigFormat | undefined) {
  const entries = roots.flatMap(root => root.listing.skipped.map(name => path.join(root.path, name)))
  const readByOtherRoots = new Set(roots.flatMap(({ resolved }) => [resolved, path.dirname(resolved)]))
  return new Map(
    entries.map(entry => {
      if (known.has(entry)) return [entry, known.get(entry)]
      return [entry, readByOtherRoots.has(path.resolve(entry)) ? undefined : skippedAt(entry, format)]
    }),
  )
}
