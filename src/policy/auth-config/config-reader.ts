import { milliseconds, type Duration } from '../../lib/time/duration.js'
import { Mismatch } from '../../lib/json/decode-error.js'
import {
  decode,
  list,
  map,
  object,
  string,
  withDefault,
  type DecodedObject,
  type FieldDecoders,
} from '../../lib/json/decoders.js'
import { MusterError } from '../../lib/errors.js'

/** The unvalidated `Config` of an auth method. */
export type RawAuthConfig = Readonly<Record<string, unknown>>

/** Creates the error for an invalid auth method config, with the same status as in Consul. */
export const invalidConfig = (problem: string): MusterError =>
  new MusterError('ACL_INVALID', `Invalid Auth Method: ${problem}`)

/** Maximum config size in bytes of JSON. Enough for a few hundred keys. */
const maxConfigBytes = 256 * 1024

export const text = withDefault(string, '')
export const texts = withDefault(list(string), [])
export const textMap = withDefault(map(string), {})

/** An integer number of nanoseconds. Strings are rejected. */
export function nanoseconds(value: unknown = 0): Duration {
  if (typeof value !== 'number' || !Number.isInteger(value)) throw new Mismatch('time.Duration', value)
  return milliseconds(value / 1e6)
}

/**
 * Decodes a config. Keys are case-insensitive, and null counts as unset.
 * @throws MusterError ACL_INVALID for an unknown key, a value of the wrong type, or a config that is too large
 */
export function decodeConfig<Fields extends FieldDecoders>(
  config: RawAuthConfig,
  fields: Fields,
): DecodedObject<Fields> {
  const size = Buffer.byteLength(JSON.stringify(config))
  if (size > maxConfigBytes) throw invalidConfig(`the Config has ${size} bytes, at most ${maxConfigBytes} are allowed`)
  const known = new Map(Object.keys(fields).map(key => [key.toLowerCase(), key]))
  const unknown = Object.keys(config).filter(key => !known.has(key.toLowerCase()))
  if (unknown.length > 0) throw undecodable(`'' has invalid keys: ${unknown.sort().join(', ')}`)
  const values = Object.entries(config).map(([key, value]) => [known.get(key.toLowerCase()), value ?? undefined])
  return decode(object(fields), Object.fromEntries(values), error =>
    error instanceof Mismatch ? mistyped(error) : error,
  )
}

const goTypes: Readonly<Record<string, string>> = {
  'a string': 'string',
  'a list': '[]string',
  'an object': 'map[string]string',
}

/** As in Consul, an error names the entry of a map, but not the item of a list. */
function mistyped({ path: [key, member], expected, value }: Mismatch): MusterError {
  const name = typeof member === 'string' ? `${key}[${member}]` : key
  const type = typeof member === 'number' ? '[]string' : (goTypes[expected] ?? expected)
  const found = Array.isArray(value) ? 'list' : typeof value
  return undecodable(`'${name}' expected type '${type}', got unconvertible type '${found}'`)
}

const undecodable = (what: string): MusterError =>
  invalidConfig(`error decoding config: 1 error(s) decoding:\n\n* ${what}`)
