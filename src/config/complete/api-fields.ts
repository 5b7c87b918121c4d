/*
 * Decodes the bodies of service and check registrations to the form of config files. Other bodies are decoded by
 * http/request/decode.ts, which renames no keys and words its errors differently.
 */
import { MusterError } from '../../lib/errors.js'
import { Mismatch, type DecodeError } from '../../lib/json/decode-error.js'
import { decode, string, type Decoder } from '../../lib/json/decoders.js'
import { goObject, type GoField } from '../../lib/json/go-object.js'
import { formatDuration, milliseconds } from '../../lib/time/duration.js'
import { goDurationError } from '../../lib/time/go-duration.js'

/** The space-separated spellings of a key, its key in config files ('' if it is ignored) and its decoder. */
export type FieldRow = readonly [spellings: string, to: string, decoder: Decoder<unknown>]

/** A {@link goObject} that rejects unknown keys. */
export function fields(rows: readonly FieldRow[]): Decoder<Record<string, unknown>> {
  const table = new Map(
    rows.flatMap(([spellings, to, decoder]) =>
      spellings.split(' ').map(name => [name.toLowerCase(), { to, decoder }] as const),
    ),
  )
  return goObject(table, key => unknownField(key, table))
}

/** @throws MusterError 400 `Request decode failed: ...` */
export const decodeRegistration = <Value>(body: unknown, decoder: Decoder<Value>): Value =>
  decode(decoder, body, error => decodeFailed(`json: ${error.where || 'the body'}${describe(error)}`))

/** Returns a Go duration. A JSON number is in nanoseconds. */
export const duration: Decoder<string> = value => {
  if (typeof value === 'number') return formatDuration(milliseconds(value / 1e6))
  if (typeof value !== 'string') throw new Mismatch('a duration like "10s", or nanoseconds', value)
  const error = goDurationError(value)
  if (error !== undefined) throw decodeFailed(error, 'write it like "10s", "1m30s" or "300ms"')
  return value
}

/** As in Go, `null` decodes to an empty string. */
export const text: Decoder<string> = value => string(value ?? '')

function describe(error: DecodeError): string {
  if (!(error instanceof Mismatch)) return error.message
  return ` must be ${error.expected === 'a string' ? 'a text' : error.expected}, found ${nameOf(error.value)}`
}

function nameOf(value: unknown): string {
  if (value === null || value === undefined) return 'null'
  if (typeof value === 'object') return Array.isArray(value) ? 'a list' : 'an object'
  return typeof value === 'string' ? 'a text' : `the ${typeof value} ${JSON.stringify(value)}`
}

function unknownField(key: string, table: ReadonlyMap<string, GoField>): MusterError {
  const known = new Map([...table].map(([name, { to }]) => [to, name]))
  const hint =
    key.toLowerCase() === 'id' && table.has('checkid')
      ? 'write CheckID'
      : known.has(key)
        ? `write ${known.get(key) ?? ''}, in any case`
        : undefined
  return decodeFailed(`json: unknown field ${JSON.stringify(key)}`, hint)
}

const decodeFailed = (detail: string, hint?: string): MusterError =>
  new MusterError('DEFINITION_DECODE', `Request decode failed: ${detail}`, {
    status: 400,
    ...(hint === undefined ? {} : { hint }),
  })
