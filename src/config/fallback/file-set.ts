import fs from 'node:fs'
import path from 'node:path'
import { sameData } from '../../lib/data/plain-data.js'
import { readSignature, tryStat } from '../../lib/fs/file-signature.js'
import {
  emptyFolderAt,
  formatOf,
  identityOf,
  isNotTemporaryFile,
  listPath,
  mayWarnAbout,
  replacedAt,
  skippedAt,
  withName,
  type PathListing,
} from '../read/listing.js'
import { readRevisionFiles, revisionFileName, type RevisionFile } from '../read/revision-file.js'
import type { Expansion } from '../read/expand.js'
import type { ConfigFormat } from '../read/syntax/index.js'
import { entrySignature, TrackedFile } from './tracked-file.js'
import type { Diagnostic } from '../types.js'

export interface WatchTargets {
  /** Directories in which any file may be added, changed or removed, including those that symbolic links point into. */
  readonly folders: readonly string[]
  /** Individually named files. Watch their directories, since editors replace files. */
  readonly files: readonly string[]
}

/** Compares the disk with what the loader has read. A load of the reported paths ends the difference. */
export interface ReadFiles {
  /** By path. A load changes the map. */
  readonly tracked: ReadonlyMap<string, { readonly isLink: boolean }>
  /** Whether a file was written, added or removed since it was read. */
  differs(file: string): boolean
  /** Lists the directories. Returns the untracked paths that differ, and the directories that went or came back. */
  listDifferences(): readonly string[]
}

interface Root {
  readonly rawPath: string
  readonly resolved: string
  listing: PathListing
}

/** Tracks the config files under the paths given on the command line, with as few reads as possible. */
export class FileSet implements ReadFiles {
  #roots: readonly Root[]
  readonly #format: ConfigFormat | undefined
  readonly #stored: Map<string, string>
  readonly #expansion: Expansion | undefined
  #skipped: ReadonlyMap<string, Diagnostic | undefined> = new Map()
  readonly #tracked = new Map<string, TrackedFile>()
  readonly #lowerCasePaths = new Set<string>()
  readonly #deleted = new Map<string, TrackedFile>()
  readonly #changed = new Set<TrackedFile>()
  readonly #rootOf = new Map<string, Root>()
  #files: readonly TrackedFile[] = []
  #revisionFiles: readonly RevisionFile[] = []
  #listed = false

  /** `stored` holds the file contents persisted by a previous process, by path. */
  constructor(
    paths: readonly string[],
    format: ConfigFormat | undefined,
    stored: ReadonlyMap<string, string>,
    expansion?: Expansion,
  ) {
    this.#expansion = expansion
    this.#roots = paths.map(rawPath => ({
      rawPath,
      resolved: path.resolve(rawPath),
      listing: { folder: false, files: [], linked: [], skipped: [] },
    }))
    this.#format = format
    this.#stored = new Map(stored)
  }

  /** Returns a copy that can be refreshed without affecting these files. */
  fork(): FileSet {
    const copy = new FileSet([], this.#format, this.#stored, this.#expansion)
    copy.#roots = this.#roots.map(root => ({ ...root }))
    for (const file of [...this.#files, ...this.#deleted.values()]) copy.#deleted.set(file.path, file.fork())
    copy.#track()
    return copy
  }

  get tracked(): ReadFiles['tracked'] {
    return this.#tracked
  }

  differs(file: string): boolean {
    const known = this.#tracked.get(file)
    const { root, rawPath = file } = known
      ? { root: this.#rootOf.get(file) }
      : (this.#toRawPath(path.resolve(file)) ?? {})
    if (root === undefined) return false
    if (rawPath !== file) return this.differs(rawPath)
    const signature = entrySignature(file)
    const { folder, error } = root.listing
    if (folder && error !== undefined) return signature !== undefined && this.#errorDiffers(root)
    if (known !== undefined) return signature !== known.signature
    const name = path.basename(file)
    if (folder && name === revisionFileName) return this.#revisionDiffers(root)
    if (!folder || !mayWarnAbout(name)) return false
    if (!this.#skipped.has(file)) return signature !== undefined
    // A directory, or a link to one, may have become a config file.
    return signature === undefined || (this.#isConfigName(name) && tryStat(file)?.isFile() !== false)
  }

  listDifferences(): readonly string[] {
    return this.#roots.flatMap(root => {
      const { rawPath, listing } = root
      const names = listing.folder && listing.error === undefined ? namesIn(rawPath) : undefined
      if (names === undefined) return this.#errorDiffers(root) ? rawPath : []
      // Join the directory only once, since there may be thousands of names.
      const prefix = path.join(rawPath, ' ').slice(0, -1)
      const others = new Set(names.filter(name => !this.#tracked.has(prefix + name) && mayWarnAbout(name)))
      const gone = listing.skipped.filter(name => !others.has(name))
      const added = [...others].filter(name => this.#isConfigName(name) || !this.#skipped.has(prefix + name))
      return [...gone, ...added, revisionFileName].map(name => prefix + name).filter(file => this.differs(file))
    })
  }

  #revisionDiffers({ rawPath }: Root): boolean {
    const read = this.#revisionFiles.find(({ directory }) => directory === rawPath)
    return readSignature(path.join(rawPath, revisionFileName)) !== read?.signature
  }

  /** The same array until one of the files is written or removed. */
  get revisionFiles(): readonly RevisionFile[] {
    return this.#revisionFiles
  }

  #isConfigName(name: string): boolean {
    return isNotTemporaryFile(name) && formatOf(name, this.#format) !== undefined
  }

  #errorDiffers(root: Root): boolean {
    return this.#listingError(root, listPath(root.rawPath, this.#format), true)?.code !== root.listing.error?.code
  }

  /** All files in merge order; later ones take precedence. */
  get files(): readonly TrackedFile[] {
    return this.#files
  }

  /**
   * The files that have disappeared, by path. If a file returns before {@link forget} is called, it still has its last
   * good content.
   */
  get deleted(): ReadonlyMap<string, TrackedFile> {
    return this.#deleted
  }

  /** Returns a current or deleted file. */
  get(file: string): TrackedFile | undefined {
    return this.#tracked.get(file) ?? this.#deleted.get(file)
  }

  forget(file: string): void {
    this.#deleted.delete(file)
  }

  /** Returns the files that have appeared or been written since the last call. */
  drainChanged(): readonly TrackedFile[] {
    const changed = [...this.#changed].filter(file => this.#tracked.get(file.path) === file)
    this.#changed.clear()
    return changed
  }

  get watchTargets(): WatchTargets {
    const folders = this.#roots.filter(root => root.listing.folder).map(root => root.rawPath)
    return {
      folders: [...new Set([...folders, ...this.#roots.flatMap(root => root.listing.linked)])],
      files: this.#roots.filter(root => !root.listing.folder).map(root => root.rawPath),
    }
  }

  /** Errors for the paths themselves. A directory that cannot be listed keeps its previous files. */
  get pathErrors(): readonly Diagnostic[] {
    return this.#roots.flatMap(root => root.listing.error ?? [])
  }

  get pathWarnings(): readonly Diagnostic[] {
    const empty = this.#roots.flatMap(({ rawPath, listing }) =>
      listing.folder && listing.error === undefined && listing.files.length === 0 ? emptyFolderAt(rawPath) : [],
    )
    return [...empty, ...this.#revisionFiles.flatMap(({ warning }) => warning ?? [])]
  }

  /**
   * Rereads the files whose metadata changed, or only those in `changed` if nothing else can be affected. If a
   * directory is missing, its previous files are retained. They are also retained if it was replaced by an empty
   * directory, provided that the load `mayDelay`. Returns warnings for skipped file names.
   */
  refresh(changed: ReadonlySet<string> | undefined, mayDelay: boolean): readonly Diagnostic[] {
    const resolved = [...(changed ?? [])].map(file => path.resolve(file))
    // A deployment writes its revision last, so every file that is examined after this read is at least as new.
    const revisionFiles = readRevisionFiles(this.#roots.map(({ rawPath }) => rawPath))
    const isNewRevision = !sameData(revisionFiles, this.#revisionFiles)
    if (isNewRevision) this.#revisionFiles = revisionFiles
    const isIncremental = changed !== undefined && !isNewRevision && this.#listIncrementally(resolved)
    if (!isIncremental) this.#list(mayDelay)
    const forced = new Set(resolved.flatMap(file => this.#toRawPath(file)?.rawPath ?? []))
    const removed = new Set<string>()
    for (const file of isIncremental ? [...forced].flatMap(rawPath => this.#tracked.get(rawPath) ?? []) : this.#files) {
      const listing = this.#rootOf.get(file.path)?.listing
      // Keep the files of a directory that cannot be listed: an error must not remove everything.
      if (listing?.folder === true && listing.error !== undefined) continue
      const { hash, signature } = file
      const exists = file.refresh(forced.has(file.path))
      if (file.hash !== hash || file.signature !== signature) this.#changed.add(file)
      if (exists) continue
      if (listing?.folder === true) removed.add(file.path)
      else file.markMissing()
    }
    for (const root of new Set([...removed].flatMap(file => this.#rootOf.get(file) ?? []))) {
      // Also keep the files if the whole directory has disappeared.
      const error = this.#listingError(root, listPath(root.rawPath, this.#format), mayDelay)
      if (error === undefined) continue
      root.listing = { ...root.listing, error }
      for (const { path: file } of root.listing.files) removed.delete(file)
    }
    if (removed.size > 0) {
      for (const root of this.#roots) {
        const { files, skipped } = root.listing
        // What still exists is no regular file, such as a link to a directory.
        const others = files.filter(file => removed.has(file.path) && entrySignature(file.path) !== undefined)
        root.listing = {
          ...root.listing,
          files: files.filter(file => !removed.has(file.path)),
          skipped: [...skipped, ...others.map(file => path.basename(file.path))],
        }
      }
      this.#track()
    }
    return this.#skippedNames(isIncremental ? this.#skipped : new Map())
  }

  /** Adds new paths to the listings. Returns false if a full listing is needed. */
  #listIncrementally(changed: readonly string[]): boolean {
    if (!this.#listed || this.#roots.some(root => needsListing(root, changed))) return false
    let added = false
    for (const resolved of changed) {
      const found = this.#toRawPath(resolved)
      if (found === undefined) return false
      const { root, rawPath } = found
      if (this.#tracked.has(rawPath)) continue
      // After a rename that changes only the letter case, Windows and macOS find the file under both names.
      if (this.#lowerCasePaths.has(rawPath.toLowerCase())) return false
      // The changed name may be part of a symbolic link's target, so only a full listing can tell what changed.
      if (root.listing.linked.length > 0 || !root.listing.folder) return false
      const listing = withName(root.listing, root.rawPath, path.basename(resolved), this.#format)
      if (listing === undefined) return false
      added ||= listing.files !== root.listing.files
      root.listing = listing
    }
    if (added) this.#track()
    return true
  }

  /** Maps an absolute path to its form under a command-line path. Returns undefined if none covers it. */
  #toRawPath(resolved: string): { readonly root: Root; readonly rawPath: string } | undefined {
    const root = this.#roots.find(
      ({ listing, resolved: base }) => base === (listing.folder ? path.dirname(resolved) : resolved),
    )
    return (
      root && { root, rawPath: root.listing.folder ? path.join(root.rawPath, path.basename(resolved)) : root.rawPath }
    )
  }

  #list(mayDelay: boolean): void {
    for (const root of this.#roots) {
      const listing = listPath(root.rawPath, this.#format)
      const error = this.#listingError(root, listing, mayDelay)
      root.listing = error === undefined ? listing : { ...root.listing, error }
    }
    this.#listed = true
    this.#track()
  }

  /** Returns the reason to keep a root's previous files instead of using the new listing, if any. */
  #listingError({ rawPath, listing: before }: Root, now: PathListing, mayDelay: boolean): Diagnostic | undefined {
    if (now.error !== undefined) return now.error
    const replaced = now.folder && now.files.length === 0 && before.files.length > 0 && now.identity !== before.identity
    return replaced && mayDelay ? replacedAt(rawPath) : undefined
  }

  /** Makes the tracked files those of the listings. A file that has not left its place costs no lookup. */
  #track(): void {
    const before = this.#files
    const seen = mayOverlap(this.#roots) ? new Set<string>() : undefined
    const files: TrackedFile[] = []
    const others = new Map<TrackedFile, Root>()
    let inPlace = 0
    for (const root of this.#roots)
      for (const { path: file, format } of root.listing.files) {
        if (seen?.has(path.resolve(file)) === true) continue
        seen?.add(path.resolve(file))
        let known = before[inPlace]
        if (seen === undefined && known?.path === file) inPlace++
        else {
          known = this.get(file) ?? new TrackedFile(file, format, this.#stored.get(file), this.#expansion)
          others.set(known, root)
        }
        files.push(known)
      }
    for (const file of before.slice(inPlace).filter(one => !others.has(one))) {
      this.#deleted.set(file.path, file)
      this.#tracked.delete(file.path)
      this.#rootOf.delete(file.path)
      this.#lowerCasePaths.delete(file.path.toLowerCase())
    }
    for (const [file, root] of others) {
      if (this.#deleted.delete(file.path)) this.#changed.add(file)
      this.#tracked.set(file.path, file)
      this.#rootOf.set(file.path, root)
      this.#lowerCasePaths.add(file.path.toLowerCase())
    }
    this.#files = files
    // Forget a removed file: a new file with the same name must not fall back to content from a previous process.
    if (this.#roots.every(({ listing }) => listing.error === undefined)) this.#stored.clear()
  }

  /** Returns warnings for skipped names. Those in `before` are not examined again. */
  #skippedNames(before: ReadonlyMap<string, Diagnostic | undefined>): readonly Diagnostic[] {
    const named = this.#roots.flatMap(root => root.listing.skipped.map(name => path.join(root.rawPath, name)))
    const rawPath = new Set(this.#roots.flatMap(root => [path.resolve(root.rawPath), path.resolve(root.rawPath, '..')]))
    this.#skipped = new Map(
      named.map(file => {
        if (before.has(file)) return [file, before.get(file)]
        // Another path of the command line may read it.
        return [file, rawPath.has(path.resolve(file)) ? undefined : skippedAt(file, this.#format)]
      }),
    )
    return [...this.#skipped.values()].filter(warning => warning !== undefined)
  }
}

/** Whether two paths of the command line may list the same file. */
const mayOverlap = (roots: readonly Root[]): boolean => {
  const all = new Set(roots.map(({ resolved }) => resolved))
  return all.size < roots.length || roots.some(root => !root.listing.folder && all.has(path.dirname(root.resolved)))
}

/** A directory that was replaced, as by a link swap, is read as a whole, so that its two versions never mix. */
function needsListing({ rawPath, resolved, listing }: Root, changed: readonly string[]): boolean {
  if (listing.error !== undefined) return true
  const stats = tryStat(rawPath)
  if (!listing.folder) return stats?.isFile() !== true
  return stats === undefined || identityOf(stats) !== listing.identity || changed.includes(resolved)
}

function namesIn(directory: string): readonly string[] | undefined {
  try {
    return fs.readdirSync(directory)
  } catch {
    return undefined
  }
}
