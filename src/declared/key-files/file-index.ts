import fs from 'node:fs'
import { basename } from 'node:path'
import {
  childName,
  isHiddenName,
  isTemporaryFile,
  keyFileEntry,
  listKeyFiles,
  sizeError,
  readKeyFile,
  walkKeyFiles,
  type KeyFileEntry,
  type KeySource,
} from '../../config/index.js'
import { yieldIfDue } from '../../lib/async/in-slices.js'
import { SortedKeys } from '../../lib/data/sorted-keys.js'
import { identityIn, signatureOf } from '../../lib/fs/file-signature.js'
import { canonicalPath } from '../../lib/fs/paths.js'
import { hashOf } from '../digest.js'

/**
 * What was found under a name. `signature` changes whenever the file or directory changes. For an error it is '', so
 * that the name is read again.
 */
export type Found = { readonly signature: string; readonly isLink?: boolean } & (
  | { readonly type: 'file'; readonly value: Buffer; readonly hash: bigint; readonly changedAt: number }
  | { readonly type: 'directory'; readonly path: string; readonly listedAt: number }
  | { readonly type: 'error'; readonly reason: string; readonly isPrivate: boolean }
)

/** An in-memory copy of a file or directory tree, of which any part can be read again. */
export class FileIndex {
  readonly found = new Map<string, Found>()
  /** The subsets of {@link found} that are errors, errors about the agent's own files, and links. */
  readonly errors = new Map<string, string>()
  readonly excluded = new Set<string>()
  readonly links = new Set<string>()
  readonly #source: KeySource
  readonly #onChange: (name: string, found: Found | undefined) => void
  readonly #order = new SortedKeys()
  #files = 0
  #bytes = 0

  /** `onChange` is called for a directory each time before it is listed. */
  constructor(source: KeySource, onChange: (name: string, found: Found | undefined) => void) {
    this.#source = source
    this.#onChange = onChange
  }

  get isEmpty(): boolean {
    return this.#files === 0
  }

  /** Reads a name again. If it is a directory, only the files whose metadata has changed are read. */
  async read(name: string): Promise<void> {
    const gone = new Set([name, ...this.#order.below(name === '' ? '' : `${name}/`)])
    for (const entry of name === '' ? listKeyFiles(this.#source) : walkKeyFiles(this.#source, name)) {
      if (name !== '' && entry.name === name && isOtherSpelling(entry)) break
      if (await isTemporaryFile(entry)) continue
      gone.delete(entry.name)
      const known = this.found.get(entry.name)
      // Two writes within one tick of the file system's clock can leave the metadata unchanged.
      if (entry.type !== 'file' || entry.name === name || known?.signature !== entrySignature(entry))
        this.#set(entry.name, this.#load(entry))
      if (name !== '' && sizeError(this.#source, this.found.size - 1, this.#bytes) !== undefined) return this.read('')
      await yieldIfDue()
    }
    for (const one of gone) this.#set(one, undefined)
  }

  /** Returns the names that must be read again because of what a known name looks like now. */
  poll(name: string): readonly string[] {
    const known = this.found.get(name)
    const entry = keyFileEntry(this.#source, name)
    if (entry === undefined || entry.type === 'error' || known?.signature !== entrySignature(entry)) return [name]
    if (known.type !== 'directory' || known.listedAt === entry.stats.ctimeMs) return []
    this.found.set(name, { ...known, listedAt: entry.stats.ctimeMs })
    try {
      const names = fs.readdirSync(entry.path).filter(child => !isHiddenName(child))
      return names.map(child => childName(name, child)).filter(child => !this.found.has(child))
    } catch {
      return [name]
    }
  }

  #load(entry: KeyFileEntry): Found | undefined {
    if (entry.type === 'error')
      return { type: 'error', signature: '', reason: entry.reason, isPrivate: entry.code === 'private-file' }
    const { path, isLink, stats } = entry
    const signature = entrySignature(entry)
    if (entry.type === 'directory') return { type: 'directory', signature, isLink, path, listedAt: stats.ctimeMs }
    const value = readKeyFile(this.#source, entry.name)
    if (!Buffer.isBuffer(value)) return value && this.#load(value)
    return { type: 'file', signature, isLink, value, hash: hashOf(entry.name, value), changedAt: stats.ctimeMs }
  }

  #set(name: string, found: Found | undefined): void {
    this.#count(this.found.get(name), -1)
    this.#count(found, 1)
    this.errors.delete(name)
    this.excluded.delete(name)
    this.links.delete(name)
    if (found === undefined) {
      this.found.delete(name)
      this.#order.delete(name)
    } else {
      this.found.set(name, found)
      this.#order.add(name)
      if (found.type === 'error' && found.isPrivate) this.excluded.add(name)
      if (found.type === 'error') this.errors.set(name, found.reason)
      else if (found.isLink === true && name !== '') this.links.add(name)
    }
    this.#onChange(name, found)
  }

  #count(found: Found | undefined, sign: 1 | -1): void {
    if (found?.type !== 'file') return
    this.#files += sign
    this.#bytes += sign * found.value.length
  }
}

/** After a rename that changes only the letter case, Windows and macOS still find a file under its previous name. */
const isOtherSpelling = (entry: KeyFileEntry): boolean =>
  entry.type !== 'error' && !entry.isLink && basename(canonicalPath(entry.path)) !== basename(entry.path)

const entrySignature = ({ type, stats }: Exclude<KeyFileEntry, { type: 'error' }>): string =>
  type === 'file' ? signatureOf(stats) : identityIn(signatureOf(stats))
