import fs from 'node:fs'
import path from 'node:path'
import { isSecretDataFile } from './secret-data-files.js'
import { canonicalPath } from '../../lib/fs/paths.js'
import { formatOf, isNotTemporaryFile } from '../read/listing.js'
import type { ConfigFormat } from '../read/syntax/index.js'
import { unlessThrows } from '../../lib/errors.js'

/** Maximum entries of the data directory that are listed. The others are still recognized by their location. */
const maxDataEntries = 10_000

export interface PrivatePaths {
  /** The files and directories on the command line. */
  readonly config: readonly string[]
  readonly format: ConfigFormat | undefined
  readonly secretFiles: readonly string[]
  /** '' for none. */
  readonly dataDir: string
}

/** `name` is the path within the data directory. */
export type PrivateFile = { readonly kind: 'config' | 'secret' } | { readonly kind: 'data'; readonly name: string }

const config: PrivateFile = { kind: 'config' }
const secret: PrivateFile = { kind: 'secret' }

/** The private names in one directory. */
interface Directory {
  readonly path: string
  readonly names: Map<string, PrivateFile>
  isConfig: boolean
}

/** Equal for all paths of a file: symbolic links, hard links and bind mounts. */
export const identityOf = ({ dev, ino }: fs.BigIntStats): string => `${dev}:${ino}`

function statOf(file: string): fs.BigIntStats | undefined {
  return unlessThrows(() => fs.statSync(file, { bigint: true, throwIfNoEntry: false }))
}

/** The path stands in for a file that is missing, or on a network file system without inode numbers. */
function identityAt(file: string): string {
  const stats = statOf(file)
  return stats === undefined ? file : stats.ino === 0n ? canonicalPath(file) : identityOf(stats)
}

function entriesOf(directory: string): readonly fs.Dirent[] {
  return unlessThrows(() => fs.readdirSync(directory, { withFileTypes: true })) ?? []
}

/** For `validate`, which does not know `-data-dir`, and for a directory that the agent used before. */
const isDataDirectory = (directory: string): boolean =>
  ['node-id', 'format.json'].every(name => fs.existsSync(path.join(directory, name)))

/** The name and each part of it that a backup may have been named after: `a.json` for `.a.json.swp`. */
const originalsOf = (name: string): readonly string[] =>
  [name, name.replace(/^[.#]/, '')].flatMap(one => Array.from(one.matchAll(/[.~#]|$/g), end => one.slice(0, end.index)))

/**
 * Where the agent's own files are at one moment. A file is recognized by its identity, and also by its directory and
 * name, because it may have been replaced since.
 */
export class PrivateIndex {
  readonly #format: ConfigFormat | undefined
  /** All by identity. `#files` includes the data directory and its subdirectories. */
  readonly #files = new Map<string, PrivateFile>()
  readonly #directories = new Map<string, Directory>()
  readonly #isInData = new Map<string, boolean>()
  /** The identities of the config directories and the data directory, by path. */
  readonly #roots = new Map<string, string>()

  constructor({ config: paths, format, secretFiles, dataDir }: PrivatePaths) {
    this.#format = format
    if (dataDir !== '') {
      this.#roots.set(dataDir, identityAt(dataDir))
      this.#addData(dataDir, '')
    }
    for (const one of paths) {
      const stats = statOf(one)
      if (stats?.isDirectory() === true) this.#addConfigDirectory(one)
      else this.#addFile(one, config)
      // A deployment may create this directory.
      if (stats === undefined) this.#roots.set(one, identityAt(one))
    }
    for (const file of secretFiles) this.#addFile(file, secret)
    for (const directory of this.#directories.values())
      for (const { name } of entriesOf(directory.path)) {
        const file = this.#named(directory, name)
        if (file !== undefined) this.#addIdentity(path.join(directory.path, name), file)
      }
  }

  /** Whether a config directory or the data directory has been replaced since. */
  get isOutdated(): boolean {
    return [...this.#roots].some(([root, identity]) => identityAt(root) !== identity)
  }

  /** The config directories, as the command line spells them, that `directory` is. */
  configPathsOf(directory: string): readonly string[] {
    const identity = identityAt(directory)
    if (this.#directories.get(identity)?.isConfig !== true) return []
    return [...this.#roots].flatMap(([root, one]) => (one === identity ? root : []))
  }

  /** @param real a path without links */
  find(real: string, identity = identityAt(real)): PrivateFile | undefined {
    // A ConfigMap or Secret has each revision in a directory whose name starts with two dots.
    const current = real.replace(/[/\\]\.\.[^/\\]+(?=[/\\])/g, '')
    return this.#files.get(identity) ?? this.#locate(real) ?? (current === real ? undefined : this.#locate(current))
  }

  /** Whether a path without links is a data directory, or lies below one. */
  isInData(directory: string, identity = identityAt(directory)): boolean {
    const parent = path.dirname(directory)
    const isInData =
      this.#isInData.get(identity)
      ?? (this.#files.has(identity) || isDataDirectory(directory) || (parent !== directory && this.isInData(parent)))
    this.#isInData.set(identity, isInData)
    return isInData
  }

  #locate(file: string): PrivateFile | undefined {
    const parent = path.dirname(file)
    const identity = identityAt(parent)
    const directory = this.#directories.get(identity)
    const named = directory && this.#named(directory, path.basename(file))
    return named ?? (this.isInData(parent, identity) ? { kind: 'data', name: '' } : undefined)
  }

  #named({ names, isConfig }: Directory, name: string): PrivateFile | undefined {
    const isTemporary = !isNotTemporaryFile(name)
    if (isConfig && !isTemporary && formatOf(name, this.#format) !== undefined) return config
    for (const original of originalsOf(name)) {
      if (isConfig && isTemporary && formatOf(original, this.#format) !== undefined) return config
      // `acl.json.old` is a copy of `acl.json`, but `web.conf` is none of `web`.
      if (names.has(original) && (original === name || isTemporary || original.includes('.')))
        return names.get(original)
    }
    return undefined
  }

  #addConfigDirectory(root: string): void {
    this.#roots.set(root, identityAt(root))
    const directory = this.#directory(root)
    directory.isConfig = true
    for (const entry of entriesOf(root)) {
      if (entry.isDirectory() || this.#named(directory, entry.name) !== config) continue
      if (entry.isSymbolicLink()) this.#addFile(path.join(root, entry.name), config)
      else directory.names.set(entry.name, config)
    }
  }

  /** An editor may leave its copy beside the link or beside the target. */
  #addFile(file: string, kind: PrivateFile): void {
    this.#addIdentity(file, kind)
    for (const one of [file, canonicalPath(file)])
      this.#directory(path.dirname(one)).names.set(path.basename(one), kind)
  }

  #addIdentity(file: string, kind: PrivateFile): void {
    const stats = statOf(file)
    if (stats?.isFile() === true && stats.ino !== 0n) this.#files.set(identityOf(stats), kind)
  }

  #addData(file: string, name: string): void {
    const identity = identityAt(file)
    if (this.#files.has(identity) || this.#files.size >= maxDataEntries) return
    this.#files.set(identity, { kind: 'data', name })
    for (const entry of entriesOf(file)) {
      const child = name === '' ? entry.name : `${name}/${entry.name}`
      // The stores may be links to another disk.
      if (!entry.isSymbolicLink() || /^(?:etcd|store)$/.test(child) || isSecretDataFile(child))
        this.#addData(path.join(file, entry.name), child)
    }
  }

  #directory(directory: string): Directory {
    const identity = identityAt(directory)
    const known = this.#directories.get(identity) ?? { path: directory, names: new Map(), isConfig: false }
    this.#directories.set(identity, known)
    return known
  }
}
