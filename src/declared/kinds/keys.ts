import path from 'node:path'
import {
  deleteDeclaredKey,
  hasOrigin,
  putDeclaredKey,
  putInitialKey,
  releaseDeclaredKey,
  sameContent,
  setOrigin,
  type OriginData,
  type Topic,
} from '../../catalog/index.js'
import {
  fileAndLine,
  hasSecretValue,
  keySourceOf,
  PrivateFiles,
  secretValue,
  type DeclaredObject,
  type KeyDefinition,
  type PrefixDefinition,
} from '../../config/index.js'
import { sameData } from '../../lib/data/plain-data.js'
import { digestOf, hashOf } from '../digest.js'
import { KeyFiles } from '../key-files/key-files.js'
import {
  objectsOf,
  sameItems,
  type Change,
  type DeclaredEntry,
  type DeclaredKind,
  type DeclaredLoad,
  type Failure,
  type KindDeps,
} from '../kind.js'

/** An entry of `kv` and its content: an inline value, or the files that it names. Neither if the value is secret. */
interface Entry {
  readonly declared: DeclaredObject<KeyDefinition | PrefixDefinition>
  readonly location: string
  readonly value?: Buffer
  readonly files?: KeyFiles
}

/**
 * `kv`. Compares only the keys that have changed in the files or in the catalog since they were last equal, so the work
 * of a round grows with the edit and not with the directory.
 */
export class DeclaredKeys implements DeclaredKind {
  readonly section = 'kv'
  readonly noun = 'a key'
  readonly resource = 'key'
  readonly #deps: KindDeps
  #objects: readonly Entry['declared'][] = []
  #maxValueSize = 0
  #privateFiles: PrivateFiles | undefined
  #keys: ReadonlyMap<string, Entry> = new Map()
  /** Longest prefix first. */
  #prefixes: readonly Entry[] = []
  /** By their source, so that a reload leaves them undisturbed. */
  readonly #files = new Map<string, KeyFiles>()
  readonly #suspects = new Set<string>()
  readonly #duplicates = new Map<string, Failure>()
  #digest: string | undefined
  #hasCompared = false
  #updating = Promise.resolve()
  #isClosed = false

  readonly #onKeyChange = (key: string): void => {
    if (this.#entriesOf(key).length > 0) this.#suspects.add(key)
  }
  readonly #onOriginChange = (key: string): void => {
    this.#suspects.add(key)
  }

  constructor(deps: KindDeps) {
    this.#deps = deps
  }

  update(load: DeclaredLoad): Promise<void> {
    return (this.#updating = this.#updating.then(() => this.#update(load)))
  }

  digest(): string {
    return (this.#digest ??= digestOf([...this.#keys.values(), ...this.#prefixes].map(hashOfEntry)))
  }

  entries(): readonly DeclaredEntry[] {
    return [...this.#keys.values(), ...this.#prefixes].flatMap(comparableEntries)
  }

  difference(): readonly (readonly Change[])[] {
    const { origins, kv } = this.#deps.catalog
    if (!this.#hasCompared) {
      this.#hasCompared = true
      kv.listeners.add(this.#onKeyChange)
      origins.keyListeners.add(this.#onOriginChange)
      for (const key of origins.ids('key')) this.#suspects.add(key)
    }
    const changes: Change[] = []
    for (const key of this.#suspects) {
      const change = this.#changeOf(key)
      if (change === undefined) this.#suspects.delete(key)
      else if (change !== 'unknown') changes.push(change)
    }
    return [[...this.#prefixWrites(), ...changes, ...this.#prefixDeletions()]]
  }

  topics(): readonly Topic[] {
    const { origins, topics } = this.#deps.catalog
    return [this.#objects.length === 0 ? origins.topics.all() : topics.all()]
  }

  failures(): readonly Failure[] {
    const { origins } = this.#deps.catalog
    const unreadable = [...this.#keys.values(), ...this.#prefixes].flatMap(
      ({ declared, location, value, files }): readonly Failure[] => {
        const { kind, name: prefix } = declared.definition
        if (files === undefined)
          return value ? [] : [{ code: 'declared-rejected', kind, name: prefix, location, ...secretValue }]
        const [ownsKeys] = files.isEmpty && files.errors.size === 0 ? origins.ids('key', prefix) : []
        const errors = ownsKeys === undefined ? files.errors : new Map([['', `${files.source.path} has no files`]])
        return Array.from(errors, ([name, reason]): Failure => ({
          code: 'declared-unreadable',
          kind: name === '' ? kind : 'key',
          name: prefix + name,
          location,
          cause: `${reason}, so the stored keys stay unchanged`,
          remedy: 'correct the file or directory, or remove the entry to delete its keys',
        }))
      },
    )
    return [...unreadable, ...this.#duplicates.values()]
  }

  /** Keys in the catalog prove an earlier load, so a restart without the files leaves a server ready. */
  isUnloaded(): boolean {
    const { origins, kv } = this.#deps.catalog
    return this.#prefixes.some(({ declared, files }) => {
      if (files === undefined || files.errors.size === 0 || files.values.size > 0) return false
      const { name, isInitial } = declared.definition
      const [key] = isInitial ? kv.keysBelow(name) : origins.ids('key', name)
      return key === undefined
    })
  }

  close(): void {
    const { origins, kv } = this.#deps.catalog
    this.#isClosed = true
    kv.listeners.delete(this.#onKeyChange)
    origins.keyListeners.delete(this.#onOriginChange)
    for (const files of this.#files.values()) files.close()
  }

  /** Switches to the new declarations only once all their files have been read. */
  async #update(load: DeclaredLoad): Promise<void> {
    const objects = objectsOf(load, 'key', 'prefix')
    const { kvMaxValueSize } = load.settings.limits
    const privateFiles = new PrivateFiles(load.declared, load.settings)
    const isSamePrivate = privateFiles.id === this.#privateFiles?.id
    if ((load.isExplicit || load.isNewRevision === true) && isSamePrivate)
      for (const files of this.#files.values()) await files.readAll()
    if (sameItems(objects, this.#objects) && kvMaxValueSize === this.#maxValueSize && isSamePrivate) return
    const entries: Entry[] = []
    for (const declared of objects) {
      if (this.#isClosed) return
      entries.push(await this.#open(declared, load, privateFiles))
    }
    const before = new Map([...this.#keys.values(), ...this.#prefixes].map(entry => [identityOf(entry), entry]))
    for (const entry of entries) if (!before.delete(identityOf(entry))) this.#suspect(entry)
    for (const entry of before.values()) this.#suspect(entry)
    const used = new Set(entries.map(({ files }) => files))
    for (const [id, files] of this.#files) if (!used.has(files) && this.#files.delete(id)) files.close()
    const ofKind = (kind: string): readonly Entry[] =>
      entries.filter(({ declared }) => declared.definition.kind === kind)
    this.#keys = new Map(ofKind('key').map(entry => [nameOf(entry), entry]))
    this.#prefixes = ofKind('prefix').toSorted((a, b) => nameOf(b).length - nameOf(a).length)
    this.#objects = objects
    this.#maxValueSize = kvMaxValueSize
    this.#privateFiles = privateFiles
    this.#changed()
  }

  async #open(declared: Entry['declared'], { settings }: DeclaredLoad, privateFiles: PrivateFiles): Promise<Entry> {
    const { definition, origin } = declared
    const location = fileAndLine(origin)
    const source = keySourceOf(definition, settings.limits.kvMaxValueSize, privateFiles)
    if (hasSecretValue(definition, privateFiles)) return { declared, location }
    if (source === undefined) return { declared, location, value: Buffer.from(inlineValue(definition) ?? '') }
    const id = JSON.stringify(source)
    const known = this.#files.get(id)
    if (known !== undefined) return { declared, location, files: known }
    let errors: readonly unknown[] = []
    const onChange = (names: readonly string[]): void => {
      const before = errors
      errors = [...files.errors]
      // What cannot be read is tried every second, which is not a change of the files.
      if (names.length === 0 && errors.length > 0 && sameData(errors, before)) return
      for (const name of names) this.#suspects.add(source.prefix + name)
      this.#changed()
    }
    const files: KeyFiles = new KeyFiles(source, { ...this.#deps, isWatched: settings.autoReloadConfig, onChange })
    this.#files.set(id, files)
    await files.readAll()
    return { declared, location, files }
  }

  #changed(): void {
    this.#digest = undefined
    this.#deps.onChange()
  }

  #suspect(entry: Entry): void {
    for (const name of entry.files?.values.keys() ?? ['']) this.#suspects.add(nameOf(entry) + name)
  }

  /** The entries that have a value for a key, the most specific one first. */
  #entriesOf(key: string): readonly Entry[] {
    return this.#candidatesOf(key).filter(entry => valueOf(entry, key) !== undefined)
  }

  #candidatesOf(key: string): readonly Entry[] {
    const exact = this.#keys.get(key)
    const prefixes = this.#prefixes.filter(entry => key.startsWith(nameOf(entry)))
    return exact === undefined ? prefixes : [exact, ...prefixes]
  }

  /** Returns `unknown` if the key may be declared by a file that cannot be read. */
  #changeOf(key: string): Change | 'unknown' | undefined {
    const { catalog } = this.#deps
    const [entry, other] = this.#entriesOf(key)
    this.#noteDuplicate(key, entry, other)
    const value = entry && valueOf(entry, key)
    if (entry === undefined || value === undefined) return this.#removalOf(key)
    const {
      location,
      declared: {
        definition: { kind, name, flags, isInitial },
      },
    } = entry
    const data = { key, value, flags: BigInt(flags) }
    const origin: OriginData | undefined = isInitial ? undefined : kind === 'key' ? { location } : { prefix: name }
    const existing = catalog.kv.get(key)
    const op = existing === undefined ? 'create' : isInitial || sameContent(existing, data) ? 'record' : 'update'
    if (op === 'record' && hasOrigin(catalog, 'key', key, origin)) return undefined
    const command = origin === undefined ? putInitialKey(data) : putDeclaredKey(data, origin)
    return {
      op,
      kind: 'key',
      name: key,
      location,
      command,
      isTakeover: op === 'update' && hasOrigin(catalog, 'key', key, undefined),
    }
  }

  #removalOf(key: string): Change | 'unknown' | undefined {
    const { origins, kv } = this.#deps.catalog
    const origin = origins.get('key', key)
    if (origin === undefined) return undefined
    const candidates = this.#candidatesOf(key)
    const nameIn = (entry: Entry): string => key.slice(nameOf(entry).length)
    const stored = kv.get(key)?.value
    // The stored value may be a secret of the agent: an earlier release may have published it, or its file may have
    // become a secret since. Such a key is deleted even if its files cannot be read.
    const isLeaked =
      stored !== undefined
      && (this.#privateFiles?.hasSecret(stored) === true
        || candidates.some(one => one.files?.isExcludedValue(nameIn(one), stored)))
    if (!isLeaked && candidates.some(one => one.files?.isUnknown(nameIn(one)) ?? true)) return 'unknown'
    const hasEntry = 'prefix' in origin && candidates.some(one => nameOf(one) === origin.prefix)
    const isRelease = origin.adopted === true && !hasEntry && !isLeaked
    const command = isRelease ? releaseDeclaredKey(key) : deleteDeclaredKey(key)
    return { op: 'delete', kind: 'key', name: key, location: origins.locationOf('key', key) ?? '', command, isRelease }
  }

  #noteDuplicate(name: string, winner: Entry | undefined, loser: Entry | undefined): void {
    this.#duplicates.delete(name)
    if (winner === undefined || loser === undefined) return
    const cause = `its file is ignored, because the key is also declared at ${winner.location}`
    this.#duplicates.set(name, {
      code: 'declared-rejected',
      kind: 'key',
      name,
      location: loser.location,
      cause,
      remedy: 'keep one of them',
    })
  }

  #prefixWrites(): readonly Change[] {
    const { catalog } = this.#deps
    return this.#prefixes.flatMap((entry): Change | [] => {
      const name = nameOf(entry)
      const { location } = entry
      if (hasOrigin(catalog, 'prefix', name, { location })) return []
      const op = hasOrigin(catalog, 'prefix', name, undefined) ? 'create' : 'record'
      return { op, kind: 'prefix', name, location, command: setOrigin('prefix', name, { location }) }
    })
  }

  #prefixDeletions(): readonly Change[] {
    return [...this.#deps.catalog.origins.ids('prefix')]
      .filter(name => !this.#prefixes.some(entry => nameOf(entry) === name))
      .map(name => ({
        op: 'delete',
        kind: 'prefix',
        name,
        location: '',
        command: setOrigin('prefix', name, undefined),
      }))
  }
}

const nameOf = ({ declared }: Entry): string => declared.definition.name

const inlineValue = (definition: KeyDefinition | PrefixDefinition): string | undefined =>
  definition.kind === 'key' && 'value' in definition.content ? definition.content.value : undefined

const valueOf = (entry: Entry, key: string): Buffer | undefined =>
  entry.value ?? entry.files?.values.get(key.slice(nameOf(entry).length))?.value

/** Entries with the same identity declare the same for each of their keys. */
const identityOf = ({ declared: { definition }, location, value, files }: Entry): string =>
  JSON.stringify([definition, value === undefined, files?.source, definition.kind === 'key' ? location : ''])

function hashOfEntry({
  declared: {
    definition: { kind, name, flags, isInitial },
  },
  value,
  files,
}: Entry): bigint {
  const content = value === undefined ? files?.hash : hashOf('', value)
  return hashOf([kind, name, flags, isInitial, content?.toString(16)])
}

/** A directory yields itself and each of its files. */
function comparableEntries(entry: Entry): readonly DeclaredEntry[] {
  const { location, files } = entry
  const { kind, name, flags, isInitial } = entry.declared.definition
  if (kind === 'key' || files === undefined) return [{ kind, name, location, hash: hashOfEntry(entry) }]
  const own = hashOf([kind, name, flags, isInitial])
  const keys = Array.from(files.values, ([file, { hash }]) => ({
    kind: 'key',
    name: name + file,
    location: path.join(files.source.path, file),
    hash: hash ^ own,
  }))
  return [{ kind, name, location, hash: own }, ...keys]
}
