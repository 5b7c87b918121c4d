/*
 * Decodes the bodies of service and check registrations to the form of config files. Other bodies are decoded by
 * http/request/decode.ts, which renames no keys and words its errors differently.
 */
import { MusterError } from '../../lib/errors.js'
import { goDurationError } from '../../lib/time/go-duration.js'
import { isObject, isZeroValue } from '../../lib/data/plain-data.js'
import { valueReaders, type ValueReader } from '../../lib/json/value-readers.js'
import { formatDuration, milliseconds } from '../../lib/time/duration.js'

/** Formats nanoseconds, the unit of JSON numbers in the HTTP API, as a Go duration. */
const durationText = (nanoseconds: number): string => formatDuration(milliseconds(nanoseconds / 1e6))

export const { integer, boolean, list, map, anything } = valueReaders(mismatch)

/** `to` is the field's key in the config file form; '' if it is accepted and ignored. */
export interface RequestField {
  readonly to: string
  readonly read: ValueReader<unknown>
}

/** The space-separated spellings of a key, its target key and its reader. */
export type FieldRow = readonly [spellings: string, to: string, read: ValueReader<unknown>]

/** Keyed in lowercase, because keys in HTTP bodies are case-insensitive. */
export type RequestFields = ReadonlyMap<string, RequestField>

export function fields(rows: readonly FieldRow[]): RequestFields {
  return new Map(
    rows.flatMap(([spellings, to, read]) =>
      spellings.split(' ').map(name => [name.toLowerCase(), { to, read }] as const),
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
    result[field.to] = field.read(member, where === '' ? key : `${where}.${key}`)
  }
  return result
}

/** Reads a nested object with {@link decodeObject}. */
export const object =
  (table: RequestFields): ValueReader<unknown> =>
  (value, where) =>
    decodeObject(value, table, where)

export const duration: ValueReader<string> = (value, where) => {
  if (typeof value === 'number') return durationText(value)
  if (typeof value !== 'string') throw mismatch(where, 'a duration like "10s", or nanoseconds', value)
  const error = goDurationError(value)
  if (error !== undefined) throw decodeError(error, 'write it like "10s", "1m30s" or "300ms"')
  return value
}

/** As in Go, `null` decodes to an empty string. */
export const string: ValueReader<string> = (value, where) => {
  if (value !== null && typeof value !== 'string') throw mismatch(where, 'a text', value)
  return value ?? ''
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
