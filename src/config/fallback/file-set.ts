import path from 'node:path'
import { emptyFolderAt, listPath, replacedAt, skippedAt, withName, type PathListing } from '../read/listing.js'
import type { Expansion } from '../read/expand.js'
import type { ConfigFormat } from '../read/syntax/index.js'
import { TrackedFile, type LoadTiming } from './tracked-file.js'
import type { Diagnostic } from '../types.js'

export interface WatchTargets {
  /** Directories in which any file may be added, changed or removed, including those that symbolic links point into. */
  readonly folders: readonly string[]
  /** Individually named files. Watch their directories, since editors replace files. */
  readonly files: readonly string[]
}

interface Root {
  readonly rawPath: string
  readonly resolved: string
  listing: PathListing
}

/** Tracks the config files under the paths given on the command line, with as few reads as possible. */
export class FileSet {
  readonly #roots: readonly Root[]
  readonly #format: ConfigFormat | undefined
  readonly #stored: Map<string, string>
  readonly #expansion: Expansion | undefined
  #skipped: ReadonlyMap<string, Diagnostic> = new Map()
  #tracked = new Map<string, TrackedFile>()
  readonly #deleted = new Map<string, TrackedFile>()
  readonly #changed = new Set<TrackedFile>()
  #rootOf = new Map<string, Root>()
  #files: readonly TrackedFile[] = []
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
    return this.#roots.flatMap(({ rawPath, listing }) =>
      listing.folder && listing.error === undefined && listing.files.length === 0 ? emptyFolderAt(rawPath) : [],
    )
  }

  /**
   * Rereads the files whose metadata changed, or only those in `changed` if nothing else can be affected. If a
   * directory is missing, its previous files are retained. They are also retained if it was replaced by an empty
   * directory, unless `timing` is `at once`. Returns warnings for skipped file names.
   */
  refresh(changed: ReadonlySet<string> | undefined, timing: LoadTiming): readonly Diagnostic[] {
    if (changed?.size === 0 && this.#listed) return [...this.#skipped.values()]
    const resolved = [...(changed ?? [])].map(file => path.resolve(file))
    const isIncremental = changed !== undefined && this.#listIncrementally(resolved)
    if (!isIncremental) this.#list(timing)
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
      const error = this.#listingError(root, listPath(root.rawPath, this.#format), timing)
      if (error === undefined) continue
      root.listing = { ...root.listing, error }
      for (const { path: file } of root.listing.files) removed.delete(file)
    }
    if (removed.size > 0) {
      for (const root of this.#roots)
        root.listing = { ...root.listing, files: root.listing.files.filter(file => !removed.has(file.path)) }
      this.#track()
    }
    return this.#skippedNames(removed)
  }

  /** Adds new paths to the listings. Returns false if a full listing is needed. */
  #listIncrementally(changed: readonly string[]): boolean {
    if (!this.#listed || this.#roots.some(root => root.listing.error !== undefined)) return false
    let added = false
    let lowerCase: ReadonlySet<string> | undefined
    for (const resolved of changed) {
      const found = this.#toRawPath(resolved)
      if (found === undefined) return false
      const { root, rawPath } = found
      if (this.#tracked.has(rawPath)) continue
      // After a rename that changes only the letter case, Windows and macOS find the file under both names.
      lowerCase ??= new Set(this.#files.map(file => file.path.toLowerCase()))
      if (lowerCase.has(rawPath.toLowerCase())) return false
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

  #list(timing: LoadTiming): void {
    for (const root of this.#roots) {
      const listing = listPath(root.rawPath, this.#format)
      const error = this.#listingError(root, listing, timing)
      root.listing = error === undefined ? listing : { ...root.listing, error }
    }
    this.#listed = true
    this.#track()
  }

  /** Returns the reason to keep a root's previous files instead of using the new listing, if any. */
  #listingError({ rawPath, listing: before }: Root, now: PathListing, timing: LoadTiming): Diagnostic | undefined {
    if (now.error !== undefined) return now.error
    const replaced = now.folder && now.files.length === 0 && before.files.length > 0 && now.identity !== before.identity
    return replaced && timing !== 'at once' ? replacedAt(rawPath) : undefined
  }

  #track(): void {
    const tracked = new Map<string, TrackedFile>()
    const rootOf = new Map<string, Root>()
    const seen = new Set<string>()
    const files: TrackedFile[] = []
    for (const root of this.#roots) {
      for (const { path: file, format } of root.listing.files) {
        if (this.#roots.length > 1) {
          const resolved = path.resolve(file)
          if (seen.has(resolved)) continue
          seen.add(resolved)
        }
        const known = this.get(file) ?? new TrackedFile(file, format, this.#stored.get(file), this.#expansion)
        if (this.#deleted.delete(file)) this.#changed.add(known)
        tracked.set(file, known)
        rootOf.set(file, root)
        files.push(known)
      }
    }
    for (const file of this.#files) if (!tracked.has(file.path)) this.#deleted.set(file.path, file)
    this.#tracked = tracked
    this.#rootOf = rootOf
    this.#files = files
    // Forget a removed file: a new file with the same name must not fall back to content from a previous process.
    if (this.#roots.every(({ listing }) => listing.error === undefined))
      for (const file of this.#stored.keys()) if (!tracked.has(file)) this.#stored.delete(file)
  }

  /**
   * Returns warnings for skipped names, including dangling links (`removed`). Each name is examined only once while it
   * exists.
   */
  #skippedNames(removed: ReadonlySet<string>): readonly Diagnostic[] {
    const named = this.#roots.flatMap(root => root.listing.skipped.map(name => path.join(root.rawPath, name)))
    const rawPath = new Set(this.#roots.flatMap(root => [path.resolve(root.rawPath), path.resolve(root.rawPath, '..')]))
    const before = this.#skipped
    this.#skipped = new Map(
      [...named, ...removed].flatMap(file => {
        // Another path of the command line reads it.
        if (rawPath.has(path.resolve(file))) return []
        const finding = before.get(file) ?? skippedAt(file, this.#format)
        return finding === undefined ? [] : [[file, finding] as const]
      }),
    )
    return [...this.#skipped.values()]
  }
}
