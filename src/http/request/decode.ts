import { didYouMean } from '../../lib/text/hint.js'
import { nearest } from '../../lib/text/nearest.js'
import { isObject, isZeroValue } from '../../lib/data/plain-data.js'
import { valueReaders, type ValueReader } from '../../lib/json/value-readers.js'
import { parseJson, decodeFailed } from './json-body.js'

/** Reads one value of a request body. @throws MusterError 400 */
export interface BodyReader<Value> extends ValueReader<Value> {
  /** The value for an explicit null. If unset, null is treated as a missing key. */
  readonly ofNull?: Value
}

const mismatch = (where: string, expected: string, value: unknown): Error =>
  decodeFailed(`${where === '' ? 'the body' : where}: expected ${expected}, got ${nameOf(value)}`)

const nameOf = (value: unknown): string =>
  value === null
    ? 'null'
    : Array.isArray(value)
      ? 'a list'
      : typeof value === 'object'
        ? 'an object'
        : `a ${typeof value}`

export const string: BodyReader<string> = (value, where) => {
  if (typeof value !== 'string') throw mismatch(where, 'a string', value)
  return value
}

export const { integer, boolean, list, map, anything } = valueReaders(mismatch)

/** A {@link list} that reads null as empty, for keys whose absence has a different meaning. */
export const listOrNull = <Value>(element: BodyReader<Value>): BodyReader<readonly Value[]> =>
  Object.assign(list(element), { ofNull: [] })

type FieldReaders = Readonly<Record<string, BodyReader<unknown>>>

/** The result of {@link object}, in which every field is optional. */
export type DecodedFields<Spec extends FieldReaders> = {
  readonly [Key in keyof Spec]?: Spec[Key] extends BodyReader<infer Value> ? Value : never
}

/**
 * An object with known keys, matched case-insensitively as in Go. Null counts as a missing key. If a key appears in two
 * spellings, the last wins. An unknown key is rejected unless its value is empty, since newer clients send their unset
 * fields.
 */
export const object = <Spec extends FieldReaders>(fields: Spec): BodyReader<DecodedFields<Spec>> =>
  keyed(fields, (rawKey, value, known) => {
    if (!isZeroValue(value)) throw unknownField(rawKey, known)
  })

/** Like {@link object}, but ignores unknown keys. */
export const openObject = <Spec extends FieldReaders>(fields: Spec): BodyReader<DecodedFields<Spec>> =>
  keyed(fields, () => undefined)

const keyed = <Spec extends FieldReaders>(
  fields: Spec,
  unknown: (rawKey: string, value: unknown, known: readonly string[]) => void,
): BodyReader<DecodedFields<Spec>> => {
  const names = Object.keys(fields)
  const known = new Map(names.map(key => [key.toLowerCase(), key]))
  return (value, where) => {
    // As in Go, a null body is an empty object; clients send it when they have no fields to set.
    if (value === null && where === '') return {}
    if (!isObject(value)) throw mismatch(where, 'an object', value)
    const decoded: Record<string, unknown> = {}
    for (const [rawKey, one] of Object.entries(value)) {
      const key = known.get(rawKey.toLowerCase())
      const reader = key === undefined ? undefined : fields[key]
      if (key === undefined || reader === undefined) unknown(rawKey, one, names)
      else if (one !== null) decoded[key] = reader(one, where === '' ? key : `${where}.${key}`)
      else if (reader.ofNull !== undefined) decoded[key] = reader.ofNull
    }
    return decoded as DecodedFields<Spec>
  }
}

/**
 * Decodes a JSON body.
 * @throws MusterError 400 `Request decode failed: ...`
 */
export const decodeBody = <Value>(body: Buffer, reader: BodyReader<Value>): Value => reader(parseJson(body), '')

/** Maximum length of an unknown key echoed in an error. */
const maxEchoedLength = 1024

function unknownField(rawKey: string, known: readonly string[]): Error {
  const near = nearest(rawKey, known)
  return decodeFailed(
    `json: unknown field ${JSON.stringify(rawKey.slice(0, maxEchoedLength))}`,
    near === undefined ? undefined : didYouMean(near),
  )
}
