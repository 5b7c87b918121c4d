import path from 'node:path'
import { visiting, type Work } from '../../lib/async/in-slices.js'
import { mapReusing } from '../../lib/data/memo-list.js'
import { OverlayMap } from '../../lib/data/overlay-map.js'
import { sameData } from '../../lib/data/plain-data.js'
import { pathLookup } from '../path-lookup.js'
import { skippedAt, type ListedFile } from '../read/listing.js'
import { readRevisionFiles } from '../read/revision-file.js'
import { completeDirectories, type Disk } from './disk.js'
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
  readonly changed: Changed
  readonly earlier: EarlierLoads
  /** The directories to which a copy has ended since the previous scan. */
  readonly justDeployed: readonly string[]
}

type Files = Pick<Disk, 'roots' | 'files' | 'byPath' | 'skipped'>

const filesPerSlice = 100

/** Reads and parses what has changed since `previous`, with as few reads as possible. */
export function* scan(previous: Disk, changed: Changed, earlier: EarlierLoads): Work<Disk> {
  const { process } = previous
  // A deployment writes its revision last, so every file that is examined after this read is at least as new.
  const read = readRevisionFiles(process.paths)
  const revisionFiles = sameData(read, previous.revisionFiles) ? previous.revisionFiles : read
  const justDeployed = revisionFiles === previous.revisionFiles ? [] : completeDirectories({ process, revisionFiles })
  const context = { previous, changed, earlier, justDeployed }
  const common = { process, revisionFiles, lookup: pathLookup() }
  if (changed === 'all' || revisionFiles !== previous.revisionFiles) {
    const expandAgain = (file: DiskFile): DiskFile => withCurrentReferences(file, process)
    return { ...common, ...(yield* scanAll(context, expandAgain)), fragments: previous.fragments.map(expandAgain) }
  }
  const files = (yield* scanChanged(changed, context)) ?? (yield* scanAll(context, file => file))
  return { ...common, ...files, fragments: previous.fragments }
}

/** Reads only the changed files. Returns undefined if one of them is gone, or if other files may be affected. */
function* scanChanged(changed: ReadonlySet<string>, context: ScanContext): Work<Files | undefined> {
  const { previous } = context
  const { format } = previous.process
  const roots = addNames(previous.roots, changed, previous.byPath, format)
  if (roots === undefined) return undefined
  const found = new Map<string, DiskFile>()
  const listed = listedFiles(roots)
  const added: ListedFile[] = []
  const before = { items: listedFiles(previous.roots), results: previous.files }
  const files = mapReusing<ListedFile, DiskFile | undefined>(listed, before, file => void added.push(file))
  const readAt = (position: number, entry: ListedFile): void => {
    const file = scanFile(entry, true, context)
    if (file !== undefined) found.set(file.path, file)
    files[position] = file
  }
  const readAdded = (file: ListedFile): void => {
    readAt(listed.indexOf(file), file)
  }
  const readKnown = (file: string): void => {
    const known = previous.byPath.get(file)
    if (known !== undefined) readAt(files.indexOf(known), known)
  }
  yield* visiting(added, readAdded, filesPerSlice)
  yield* visiting(pathsOf(changed, roots), readKnown, filesPerSlice)
  if (!files.every(file => file !== undefined)) return undefined
  const byPath = OverlayMap.of(previous.byPath, found)
  return { roots, files, byPath, skipped: skippedEntries(roots, previous.skipped, previous.process) }
}

/** Lists all roots, and reads the files that are new, have another signature or are among the changed ones. */
function* scanAll(context: ScanContext, finish: (file: DiskFile) => DiskFile): Work<Files> {
  const { previous, changed } = context
  const listed = previous.roots.map(root => listAgain(root, context))
  const forced = changed === 'all' ? new Set<string>() : pathsOf(changed, listed)
  const scanned: ScannedRoot[] = []
  for (const root of listed) scanned.push(yield* scanRoot(root, forced, context))
  const roots = scanned.map(({ root }) => root)
  const files = distinctFiles(scanned).map(finish)
  const byPath = new Map(files.map(file => [file.path, file]))
  return { roots, files, byPath, skipped: skippedEntries(roots, new Map(), previous.process) }
}

/** Like a requested reload, the end of a deployment confirms that a directory is meant to be empty. */
const listAgain = (root: Root, { previous, changed, justDeployed }: ScanContext): Root =>
  listRoot(root, previous.process.format, changed === 'all' || justDeployed.includes(root.path))

interface ScannedRoot {
  readonly root: Root
  readonly files: readonly DiskFile[]
}

function* scanRoot(root: Root, forced: ReadonlySet<string>, context: ScanContext): Work<ScannedRoot> {
  const { previous } = context
  if (isFailingDirectory(root)) return withPreviousFiles(root, previous)
  const files: DiskFile[] = []
  const gone = new Set<ListedFile>()
  const read = (listed: ListedFile): void => {
    const file = scanFile(listed, forced.has(listed.path), context)
    if (file !== undefined) files.push(file)
    else if (root.listing.folder) gone.add(listed)
    else files.push(missingFile(listed))
  }
  yield* visiting(root.listing.files, read, filesPerSlice)
  if (gone.size === 0) return { root, files }
  // The files may be gone because their directory has just disappeared.
  const relisted = listAgain(root, context)
  return isFailingDirectory(relisted) ? withPreviousFiles(relisted, previous) : { root: without(root, gone), files }
}

function scanFile(listed: ListedFile, force: boolean, { previous, earlier }: ScanContext): DiskFile | undefined {
  const known = previous.byPath.get(listed.path)
  const lastRead = known ?? earlier.lastRead(listed.path)
  // A file that returns is always read, so that it is a new object and counts as saved.
  return readFile(
    listed,
    { previous: lastRead, force: force || known === undefined, hasLastGood: earlier.hasLastGood(listed.path) },
    previous.process,
  )
}

/** Returns the paths as the listings spell them. */
const pathsOf = (changed: ReadonlySet<string>, roots: readonly Root[]): ReadonlySet<string> =>
  new Set([...changed].flatMap(file => locate(roots, file)?.path ?? []))

const listedFiles = (roots: readonly Root[]): readonly ListedFile[] =>
  ([] as ListedFile[]).concat(...roots.map(({ listing }) => listing.files))

const withPreviousFiles = (root: Root, previous: Disk): ScannedRoot => ({
  root,
  files: root.listing.files.flatMap(file => previous.byPath.get(file.path) ?? []),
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
  const all = scanned.flatMap(({ files }) => files)
  if (!mayOverlap(scanned.map(({ root }) => root))) return all
  const byResolvedPath = new Map<string, DiskFile>()
  for (const file of all) {
    const resolved = path.resolve(file.path)
    if (!byResolvedPath.has(resolved)) byResolvedPath.set(resolved, file)
  }
  return [...byResolvedPath.values()]
}

/** The entries in `known` are not examined again. */
function skippedEntries(roots: readonly Root[], known: Disk['skipped'], { format, deployed }: Disk['process']) {
  const entries = roots.flatMap(root => root.listing.skipped.map(name => path.join(root.path, name)))
  const readByOtherRoots = new Set(roots.flatMap(({ resolved }) => [resolved, path.dirname(resolved)]))
  const inDeployed = new Set(deployed.map(directory => path.resolve(directory)))
  return new Map(
    entries.map(entry => {
      if (known.has(entry)) return [entry, known.get(entry)]
      const isExpected = readByOtherRoots.has(path.resolve(entry)) || inDeployed.has(path.resolve(entry, '..'))
      return [entry, isExpected ? undefined : skippedAt(entry, format)]
    }),
  )
}
