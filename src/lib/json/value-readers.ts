import { mapValues } from '../data/map-values.js'
import { isObject } from '../data/plain-data.js'

/** Reads one value of a JSON document. `where` is its dotted path, for messages; '' for the whole document. */
export type ValueReader<Value> = (value: unknown, where: string) => Value

/** Returns the readers of the basic types. They throw the result of `mismatch` for a value of another type. */
export function valueReaders(mismatch: (where: string, expected: string, value: unknown) => Error) {
  /** Reads a safe integer. */
  const integer: ValueReader<number> = (value, where) => {
    if (typeof value !== 'number' || !Number.isSafeInteger(value)) throw mismatch(where, 'a whole number', value)
    return value
  }

  const boolean: ValueReader<boolean> = (value, where) => {
    if (typeof value !== 'boolean') throw mismatch(where, 'true or false', value)
    return value
  }

  /** As in Go, a document that is null is an empty list. */
  const list =
    <Value>(element: ValueReader<Value>): ValueReader<readonly Value[]> =>
    (value, where) => {
      if (value === null && where === '') return []
      if (!Array.isArray(value)) throw mismatch(where, 'a list', value)
      return value.map((one, i) => element(one, `${where}[${i}]`))
    }

  /** An object with arbitrary keys, each value read by `element`. */
  const map =
    <Value>(element: ValueReader<Value>): ValueReader<Readonly<Record<string, Value>>> =>
    (value, where) => {
      if (!isObject(value)) throw mismatch(where, 'an object', value)
      return mapValues(value, (one, key) => element(one, `${where}.${key}`))
    }

  const anything: ValueReader<unknown> = value => value

  return { integer, boolean, list, map, anything }
}
