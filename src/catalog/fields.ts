import { MusterError } from '../lib/errors.js'
import { number } from '../lib/json/lenient.js'
import { isObject, type Fields } from '../lib/data/plain-data.js'
import type { FieldTable } from '../model/catalog/field-table.js'
import { revision, type StoreEntry } from '../store/index.js'

export { list, number, text, stringMap } from '../lib/json/lenient.js'

/*
 * Store values are the JSON of the `Data` types. Revisions come from the store entry and are never part of the value.
 * Missing fields decode as empty and unknown fields are ignored, so servers of adjacent versions can read each other's
 * entries.
 */

/** Encodes a value for the store. */
export const bytes = (value: unknown): Uint8Array => Buffer.from(JSON.stringify(value))

/** The value of a key whose presence is all that matters. */
export const noValue: Uint8Array = new Uint8Array(0)

/** Wraps the bytes in a Buffer without copying. */
export const asBuffer = (value: Uint8Array): Buffer =>
  Buffer.isBuffer(value) ? value : Buffer.from(value.buffer, value.byteOffset, value.byteLength)

/**
 * Parses an entry's value as a JSON object.
 * @throws MusterError CATALOG_UNREADABLE
 */
export function parse(entry: StoreEntry): Fields {
  let value: unknown
  try {
    value = JSON.parse(asBuffer(entry.value).toString())
  } catch (cause) {
    throw unreadable(entry.key, 'is not JSON', cause)
  }
  if (!isObject(value)) throw unreadable(entry.key, 'is not a JSON object', undefined)
  return value
}

/** Creates the error for a value that muster did not write. */
export const unreadable = (key: string, what: string, cause: unknown): MusterError =>
  new MusterError('CATALOG_UNREADABLE', `the value of key ${key} in the store ${what}`, {
    cause,
    hint: "another program wrote to muster's store; register the entry again or delete the key",
  })

type Revisions = Pick<StoreEntry, 'created' | 'modified'>

export const revisionsOf = ({ created, modified }: StoreEntry): Revisions => ({
  created,
  modified,
})

export function withoutRevisions<Value extends Revisions>({
  created: _created,
  modified: _modified,
  ...data
}: Value): Omit<Value, 'created' | 'modified'> {
  return data
}

interface EntryCodec<Data> {
  readonly encode: (data: Data) => Uint8Array
  /** @throws MusterError CATALOG_UNREADABLE */
  readonly decode: (entry: StoreEntry) => Data & Revisions
}

/** Derives the store codec of a record type from the description of its fields. */
export const entryCodec = <Data extends object>(table: FieldTable<Data>): EntryCodec<Data> => ({
  encode: data => bytes(table.toStored(data)),
  decode: entry => withRevisions(table.read(parse(entry)), entry),
})

/** Reads a record that another agent sent with its revisions. */
export const readRemote = <Data extends object>(table: FieldTable<Data>, fields: Fields): Data & Revisions =>
  withRevisions(table.read(fields), {
    created: revision(number(fields.created, 1)),
    modified: revision(number(fields.modified, 1)),
  })

const withRevisions = <Data extends object>(data: Data, { created, modified }: Revisions): Data & Revisions =>
  Object.assign(data, { created, modified })
