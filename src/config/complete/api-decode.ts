import { MusterError } from '../../lib/errors.js'
import { goDurationError } from '../../lib/time/go-duration.js'
import { isObject, isZeroValue } from '../../lib/data/plain-data.js'
import { formatDuration, milliseconds } from '../../lib/time/duration.js'

/** Formats nanoseconds, the unit of JSON numbers in the HTTP API, as a Go duration. */
const durationText = (nanoseconds: number): string => formatDuration(milliseconds(nanoseconds / 1e6))

/** The type of a field. The contents of `any`, `list` and the object `free` are not validated. */
export type FieldType =
  | 'text'
  | 'flag'
  | 'count'
  | 'duration'
  | 'texts'
  | 'textMap'
  | 'textsMap'
  | 'free'
  | 'list'
  | 'any'
  | { readonly object: RequestFields }
  | { readonly list: RequestFields }
  | { readonly map: RequestFields }

/** `to` is the field's key in the config file form; '' if it is accepted and ignored. */
export interface RequestField {
  readonly to: string
  readonly type: FieldType
}

/** Keyed in lowercase, because keys in HTTP bodies are case-insensitive. */
export type RequestFields = ReadonlyMap<string, RequestField>

/** Builds a field table. Each row has the space-separated spellings of a key, its target key and its type. */
export function fields(rows: readonly (readonly [spellings: string, to: string, type: FieldType])[]): RequestFields {
  return new Map(
    rows.flatMap(([spellings, to, type]) =>
      spellings.split(' ').map(name => [name.toLowerCase(), { to, type }] as const),
    ),
  )
}

/**
 * Decodes a JSON request body by a field table, as Go does: keys are case-insensitive, `null` means omitted, and
 * unknown keys are rejected. Unlike in Go, an unknown key with an empty value is ignored.
 * @throws MusterError 400 `Request decode failed: ...`
 */
export function decodeObject(value: unknown, table: RequestFields, where = ''): Record<string, unknown> {
  if (!isObject(value)) throw mismatch(where === '' ? 'the body' : where, 'an object', value)
  const result: Record<string, unknown> = {}
  for (const key in value) {
    const member = value[key]
    const field = table.get(key.toLowerCase())
    if (field === undefined && !isZeroValue(member)) throw unknownField(key, table)
    if (field === undefined || field.to === '' || member === null || member === undefined) continue
    result[field.to] = decode(member, field.type, where === '' ? key : `${where}.${key}`)
  }
  return result
}

function decode(value: unknown, type: FieldType, where: string): unknown {
  if (typeof type === 'object') {
    if ('object' in type) return decodeObject(value, type.object, where)
    if ('list' in type)
      return elements(value, where).map((element, i) => decodeObject(element, type.list, `${where}[${i}]`))
    return mapOf(value, where, (member, name) => decodeObject(member, type.map, name))
  }
  switch (type) {
    case 'text':
      return text(value, where)
    case 'flag':
      return typeof value === 'boolean' ? value : throwMismatch(where, 'true or false', value)
    case 'count':
      return Number.isSafeInteger(value) ? value : throwMismatch(where, 'a whole number', value)
    case 'duration':
      return duration(value, where)
    case 'texts':
      return elements(value, where).map((element, i) => text(element, `${where}[${i}]`))
    case 'textMap':
      return mapOf(value, where, text)
    case 'textsMap':
      return mapOf(value, where, (member, name) =>
        elements(member, name).map((element, i) => text(element, `${name}[${i}]`)),
      )
    case 'free':
      return mapOf(value, where, member => member)
    case 'list':
      return elements(value, where)
    case 'any':
      return value
  }
}

function duration(value: unknown, where: string): string {
  if (typeof value === 'number') return durationText(value)
  const written =
    typeof value === 'string' ? value : throwMismatch(where, 'a duration like "10s", or nanoseconds', value)
  const error = goDurationError(written)
  if (error !== undefined) throw decodeError(error, 'write it like "10s", "1m30s" or "300ms"')
  return written
}

/** As in Go, `null` decodes to an empty string. */
const text = (value: unknown, where: string): string =>
  value === null ? '' : typeof value === 'string' ? value : throwMismatch(where, 'a text', value)

const elements = (value: unknown, where: string): readonly unknown[] =>
  Array.isArray(value) ? value : throwMismatch(where, 'a list', value)

function mapOf<T>(value: unknown, where: string, read: (member: unknown, name: string) => T): Record<string, T> {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    return throwMismatch(where, 'an object', value)
  // Built from entries, so that `__proto__` is an ordinary key.
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, read(member, `${where}.${name}`)]))
}

function throwMismatch(where: string, expected: string, value: unknown): never {
  throw mismatch(where, expected, value)
}

function mismatch(where: string, expected: string, value: unknown): MusterError {
  const found =
    value === null || value === undefined
      ? 'null'
      : Array.isArray(value)
        ? 'a list'
        : typeof value === 'object'
          ? 'an object'
          : typeof value === 'string'
            ? 'a text'
            : `the ${typeof value} ${JSON.stringify(value)}`
  return decodeError(`json: ${where} must be ${expected}, found ${found}`)
}

function unknownField(key: string, table: RequestFields): MusterError {
  const known = new Map([...table].map(([name, { to }]) => [to, name]))
  const hint =
    key.toLowerCase() === 'id' && table.has('checkid')
      ? 'write CheckID'
      : known.has(key)
        ? `write ${known.get(key) ?? ''}, in any case`
        : undefined
  return decodeError(`json: unknown field ${JSON.stringify(key)}`, hint)
}

const decodeError = (detail: string, hint?: string): MusterError =>
  new MusterError('DEFINITION_DECODE', `Request decode failed: ${detail}`, {
    status: 400,
    ...(hint === undefined ? {} : { hint }),
  })
