import path from 'node:path'
import type { LastGoodStore } from '../config/index.js'
import { isStringArray, tryParseJson } from '../lib/data/plain-data.js'
import { sectionOfType, type DeclaredSection } from '../model/catalog/declared.js'
import type { DeclaredLoad } from './kind.js'

/** What a server's data directory knows about the files of its earlier runs. */
export interface FileRecords {
  /** By section, a JSON array of absolute paths. */
  readonly store: LastGoodStore
  /** All config files of the previous run. They count for a section that has no record yet. */
  readonly previousFiles: readonly string[]
}

/**
 * Returns the files whose absence from a load proves nothing. A file counts as edited if the server still loads it, and
 * as deleted if the server still loads its directory and has found other files there, or the end of a deployment.
 */
function missingFiles(recorded: readonly string[], { declared, files }: DeclaredLoad): readonly string[] {
  const states = new Map(files.map(file => [path.resolve(file.path), file.state]))
  const loadedPaths = new Set(declared.configFiles.paths.map(one => path.resolve(one)))
  const directories = new Set([...states.keys()].map(file => path.dirname(file)).filter(one => loadedPaths.has(one)))
  for (const directory of declared.configFiles.complete ?? []) directories.add(path.resolve(directory))
  return recorded.filter(file =>
    states.has(file) ? states.get(file) === 'refused' : !directories.has(path.dirname(file)),
  )
}

/**
 * Records the files that have declared objects of one section, until the catalog has no object that they have lost.
 * After a restart, the record tells a file that was deleted from one that the server merely lacks.
 */
export class DeclaringFiles {
  readonly #section: DeclaredSection
  readonly #store: LastGoodStore
  #recorded: readonly string[] = []
  #current: readonly string[] = []
  #missing: readonly string[]
  #stored: string | undefined

  constructor(section: DeclaredSection, { store, previousFiles }: FileRecords, load: DeclaredLoad) {
    this.#section = section
    this.#store = store
    this.#stored = store.all().find(({ path: key }) => key === section)?.text
    const stored = tryParseJson(this.#stored ?? '')
    this.#recorded = isStringArray(stored) ? stored : previousFiles.map(file => path.resolve(file))
    this.#missing = this.#recorded
    this.update(load)
  }

  /** Whether a file of an earlier run is neither loaded nor known to be deleted. */
  get lacksFiles(): boolean {
    return this.#missing.length > 0
  }

  /** Whether files have declared objects, and whatever they no longer declare was removed on purpose. */
  get provesRemoval(): boolean {
    return this.#recorded.length > 0 && !this.lacksFiles
  }

  /** Whether an object that was declared at this position may be in a missing file. */
  mayBeMissing(location: string): boolean {
    if (!this.lacksFiles) return false
    const file = path.resolve(location.replace(/:\d+$/, ''))
    return this.#missing.includes(file) || !this.#recorded.includes(file)
  }

  update(load: DeclaredLoad): void {
    const files = [...load.declared.objects.values()]
      .filter(({ definition }) => sectionOfType[definition.kind] === this.#section)
      .map(({ origin }) => origin.file)
    this.#current = [...new Set(files)].map(file => path.resolve(file))
    if (this.lacksFiles) this.#missing = missingFiles(this.#missing, load)
    this.#record([...new Set([...this.#recorded, ...this.#current])])
  }

  /** Call it when the catalog has no declared object that the current files lack. */
  forgetPrevious(): void {
    this.#missing = []
    this.#record(this.#current)
  }

  #record(files: readonly string[]): void {
    this.#recorded = files
    const text = JSON.stringify(files)
    if (text !== this.#stored) this.#store.set(this.#section, text)
    this.#stored = text
  }
}
