import { hash } from 'node:crypto'
import { crc32 } from 'node:zlib'
import { fieldsOf, tryParseJson } from '../../lib/data/plain-data.js'
import { List, Struct } from '../../lib/go-template/index.js'
import type { TemplateQueryResult } from './input.js'

/** Characters of a record that are persisted. A baseline has about five for each entry, and twenty for each query. */
export const maxPersistedLength = 4 * 1024 * 1024

/** Persists one kind of record by destination. */
export interface RecordStore {
  get(destination: string): string | undefined
  /** Undefined deletes it. Does not throw. */
  set(destination: string, text: string | undefined): void
}

/** The results that one rendering used, by request path. */
export type QueryResults = ReadonlyMap<string, TemplateQueryResult>

/**
 * The entries that a template's unfiltered queries had when its file was last current. Paths and entries may be
 * secret, so it holds only their hashes.
 */
export class Baseline {
  readonly #destination: string
  readonly #store: RecordStore | undefined
  #entries: Readonly<Record<string, unknown>>

  constructor(destination: string, store: RecordStore | undefined) {
    this.#destination = destination
    this.#store = store
    this.#entries = fieldsOf(tryParseJson(store?.get(destination) ?? ''))
  }

  /** Returns the path of a query that ACLs now filter, and that has lost entries. */
  findHidden(results: QueryResults): string | undefined {
    for (const [path, result] of results) {
      const before = result.isFiltered ? this.#entries[pathKey(path)] : undefined
      if (typeof before !== 'string') continue
      const now = new Set(unpack(packedEntries(result)))
      if (unpack(before).some(entry => !now.has(entry))) return path
    }
    return undefined
  }

  replace(results: QueryResults): void {
    const pairs = [...results].flatMap(([path, result]) =>
      result.isFiltered || packedEntries(result) === '' ? [] : [[pathKey(path), packedEntries(result)] as const],
    )
    this.#entries = Object.fromEntries(pairs)
    const text = JSON.stringify(this.#entries)
    this.#store?.set(this.#destination, pairs.length === 0 || text.length > maxPersistedLength ? undefined : text)
  }
}

/** Omits `names-only`, which changes no result, and which the persisted keys of 0.7.0 lack. */
export const pathKey = (path: string): string =>
  hash('sha256', path.replace(/[?&]names-only=$/, ''), 'base64url').slice(0, 16)

const packed = new WeakMap<TemplateQueryResult, string>()

/** The sorted checksums of a result's entries, in base64. */
function packedEntries(result: TemplateQueryResult): string {
  const known = packed.get(result)
  if (known !== undefined) return known
  const checksums = Uint32Array.from(entriesOf(result.value), entry => crc32(identityOf(entry))).sort()
  const text = Buffer.from(checksums.buffer).toString('base64')
  packed.set(result, text)
  return text
}

function unpack(text: string): readonly number[] {
  const bytes = Buffer.from(text, 'base64')
  return Array.from({ length: bytes.length >> 2 }, (_, at) => bytes.readUInt32LE(4 * at))
}

/** The instances, services, nodes or keys of a result. Those of a single node are its services. */
function entriesOf(value: unknown): readonly unknown[] {
  if (value instanceof Struct) return entriesOf(value.fields?.Services)
  return value instanceof List ? value.items : Array.isArray(value) ? value : []
}

const identityOf = (entry: unknown): string =>
  entry instanceof Struct ? JSON.stringify(['Node', 'ID', 'Name', 'Path'].map(name => entry.fields?.[name])) : ''
