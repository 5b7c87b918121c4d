import { hash as digest } from 'node:crypto'
import fs from 'node:fs'
import { errorCode } from '../../lib/errors.js'
import { readSignature, signatureOf } from '../../lib/fs/file-signature.js'
import { sameData } from '../../lib/data/plain-data.js'
import { readReferenced, type Expansion } from '../read/expand.js'
import { readContent, unreadable, type ConfigContent } from '../read/content.js'
import { contributionOf, type Contribution } from '../combine/contribution.js'
import { entriesOf, type EntryLimits } from '../complete/entries.js'
import { danglingAt, missingAt, tooLargeAt, unreadableAt } from '../read/listing.js'
import { decodeFile, sizeLimit, type ConfigFormat } from '../read/syntax/index.js'
import type { Diagnostic } from '../types.js'

/** The newest content, the running one, and the one from a previous process. */
const maxCachedContributions = 3

/** Tracks one config file: its newest content, its running content, and its last valid content. */
export class TrackedFile {
  readonly path: string
  readonly format: ConfigFormat
  /** Hex SHA-256 of the newest bytes. */
  hash = ''
  /** The newest content, valid or not. */
  newest: ConfigContent
  /** The content that should run if it is valid: the newest, unless `RemovalTracker` retains the previous one. */
  candidate: ConfigContent
  /** The content that the latest load applied. */
  running: ConfigContent | undefined
  /** The signature at the last read, also if that read failed. See {@link entrySignature}. */
  signature: string | undefined
  isLink = false
  readonly #expansion: Expansion | undefined
  #stored: string | undefined
  #storedContent: ConfigContent | undefined
  /** Cache for the candidate and the fallback, newest first. It is valid for one `check_output_max_size`. */
  #contributions: readonly Contribution[] = []
  #outputLimit = 0

  /** `stored` is the content that a previous process last applied. */
  constructor(path: string, format: ConfigFormat, stored: string | undefined, expansion?: Expansion) {
    this.#expansion = expansion
    this.path = path
    this.format = format
    this.#stored = stored
    this.newest = this.candidate = unreadable(path, '', [])
  }

  /** Returns a copy that can be refreshed without affecting this file. */
  fork(): TrackedFile {
    const copy = Object.assign(new TrackedFile(this.path, this.format, this.#stored, this.#expansion), this)
    copy.#storedContent = this.#storedContent
    copy.#contributions = this.#contributions
    copy.#outputLimit = this.#outputLimit
    return copy
  }

  /**
   * Reads the file if its metadata changed, or always with `force` (timestamps can be too coarse). Returns false if the
   * file is gone. Identical bytes leave the content unchanged.
   */
  refresh(force: boolean): boolean {
    const before = this.signature
    this.signature = undefined
    try {
      let stat = fs.lstatSync(this.path)
      this.isLink = stat.isSymbolicLink()
      this.signature = signatureOf(stat)
      if (this.isLink) {
        stat = fs.statSync(this.path)
        this.signature = signatureOf(stat)
      }
      if (!stat.isFile()) return this.fallback !== undefined && this.#dangles()
      if (this.signature === before && this.hash !== '' && !force) return true
      if (stat.size > sizeLimit) this.#fail(tooLargeAt(this.path, stat.size, sizeLimit))
      else this.update(fs.readFileSync(this.path))
    } catch (error) {
      if (errorCode(error) === 'ENOENT') return this.#dangles()
      this.#fail(unreadableAt(this.path, error))
    }
    return true
  }

  /** Records an error if the file is a dangling link. Returns false if it is not a link. */
  #dangles(): boolean {
    const finding = danglingAt(this.path)
    if (finding !== undefined) this.#fail(finding)
    return finding !== undefined
  }

  /** Parses the bytes if they have changed. */
  update(bytes: Uint8Array): void {
    const hash = digest('sha256', bytes)
    if (hash === this.hash) return
    this.hash = hash
    const decoded = decodeFile(this.path, bytes)
    this.#setNewest(decoded.ok ? this.#read(decoded.text) : unreadable(this.path, '', decoded.diagnostics))
  }

  /** Expands the newest content again if a file that it references has changed. */
  refreshReferences(): void {
    const { referenced, text } = this.newest
    if (referenced && [...referenced].some(([file, read]) => !sameData(read, readReferenced(file))))
      this.#setNewest(this.#read(text))
  }

  #read(text: string): ConfigContent {
    return readContent(this.path, text, this.format, this.#expansion)
  }

  /** The replacement for an invalid candidate: the running content, or what a previous process last applied. */
  get fallback(): ConfigContent | undefined {
    return this.running ?? this.stored
  }

  /** The persisted content. */
  get stored(): ConfigContent | undefined {
    if (this.#stored === undefined) return undefined
    return (this.#storedContent ??= this.#stored === this.newest.text ? this.newest : this.#read(this.#stored))
  }

  /** Whether this text is the file's persisted content. */
  isStored(text: string): boolean {
    return this.#stored === text
  }

  setStored(text: string): void {
    this.#stored = text
    this.#storedContent = undefined
  }

  /** Returns the declarations in one version of this file. */
  contribution(content: ConfigContent, limits: EntryLimits): Contribution {
    if (this.#outputLimit !== limits.checkOutputMaxSize) this.#contributions = []
    this.#outputLimit = limits.checkOutputMaxSize
    // A loop instead of `find`: this runs several times per file and load, and the closures would add up to megabytes.
    for (const known of this.#contributions) if (known.content === content) return known
    const contribution = contributionOf(this.path, content, entriesOf(content, limits))
    this.#contributions = [contribution].concat(this.#contributions.slice(0, maxCachedContributions - 1))
    return contribution
  }

  /** Whether a version of this file is valid on its own. */
  usable(content: ConfigContent, limits: EntryLimits): boolean {
    return content.ok && this.contribution(content, limits).entries.ok
  }

  /** Records that a required file is missing. */
  markMissing(): void {
    this.#fail(missingAt(this.path))
  }

  #fail(diagnostic: Diagnostic): void {
    this.hash = ''
    this.#setNewest(unreadable(this.path, '', [diagnostic]))
  }

  #setNewest(content: ConfigContent): void {
    this.newest = this.candidate = content
  }
}

/** Returns a file's signature, or that of the symbolic link itself if it cannot be followed. */
export const entrySignature = (path: string): string | undefined =>
  readSignature(path) ?? readSignature(path, fs.lstatSync)
