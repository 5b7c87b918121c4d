import { MusterError } from '../common/errors.js'
import { isObject, type Fields } from '../common/plain-data.js'
import type { Entry } from '../store/index.js'

export { list, number, text, texts } from '../common/field-values.js'

/*
 * Values in the store are JSON of the Data types; revisions come from the store's entry and are never written into the
 * value. A field that is missing reads as its empty value and an unknown one is left out, so that servers of
 * neighbouring versions can read each other's entries.
 */

/** A value as it is stored. */
export const bytes = (value: unknown): Uint8Array => Buffer.from(JSON.stringify(value))

/** The value of a key that says all by being there. */
export const noValue: Uint8Array = new Uint8Array(0)

/** The same bytes as a Buffer, without a copy. */
export const asBuffer = (value: Uint8Array): Buffer =>
  Buffer.isBuffer(value) ? value : Buffer.from(value.buffer, value.byteOffset, value.byteLength)

/** The fields of an entry. @throws MusterError CATALOG_UNREADABLE */
export function parse(entry: Entry): Fields {
  let value: unknown
  try {
    value = JSON.parse(asBuffer(entry.value).toString())
  } catch (cause) {
    throw unreadable(entry.key, 'is not JSON', cause)
  }
  if (!isObject(value)) throw unreadable(entry.key, 'is not a JSON object', undefined)
  return value
}

/** The refusal of a value that something else than muster wrote. */
export const unreadable = (key: string, what: string, cause: unknown): MusterError =>
  new MusterError('CATALOG_UNREADABLE', `the value of key ${key} in the store ${what}`, {
    cause,
    hint: "another program wrote to muster's store; register the entry again or delete the key",
  })

/** When an entry was made and changed last. */
export const revisionsOf = ({ created, modified }: Entry): Pick<Entry, 'created' | 'modified'> => ({
  created,
  modified,
})

/** What an entry says, without when it was made and changed. */
export function withoutRevisions<Value extends Pick<Entry, 'created' | 'modified'>>({
  created: _created,
  modified: _modified,
  ...data
}: Value): Omit<Value, 'created' | 'modified'> {
  return data
}
