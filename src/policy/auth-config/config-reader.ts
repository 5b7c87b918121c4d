import { milliseconds, type Duration } from '../../lib/time/duration.js'
import { MusterError } from '../../lib/errors.js'

/** The unvalidated `Config` of an auth method. */
export type RawAuthConfig = Readonly<Record<string, unknown>>

/** Creates the error for an invalid auth method config, with the same status as in Consul. */
export const invalidConfig = (problem: string): MusterError =>
  new MusterError('ACL_INVALID', `Invalid Auth Method: ${problem}`)

/** Maximum config size in bytes of JSON. Enough for a few hundred keys. */
const maxConfigBytes = 256 * 1024

/** Reads config keys case-insensitively. Rejects unknown keys and values of the wrong type. */
export class AuthConfigReader {
  readonly #values = new Map<string, readonly [key: string, value: unknown]>()

  /** @throws MusterError ACL_INVALID if a key is not in `known` or the config is too large */
  constructor(config: RawAuthConfig, known: readonly string[]) {
    const size = Buffer.byteLength(JSON.stringify(config))
    if (size > maxConfigBytes)
      throw invalidConfig(`the Config has ${size} bytes, at most ${maxConfigBytes} are allowed`)
    const canonical = new Set(known.map(key => key.toLowerCase()))
    const unknown = Object.keys(config).filter(key => !canonical.has(key.toLowerCase()))
    if (unknown.length > 0) throw undecodable(`'' has invalid keys: ${unknown.sort().join(', ')}`)
    for (const [key, value] of Object.entries(config)) this.#values.set(key.toLowerCase(), [key, value])
  }

  text(key: string): string {
    const value = this.#value(key)
    if (value === undefined) return ''
    if (typeof value !== 'string') throw mistyped(key, 'string', value)
    return value
  }

  texts(key: string): readonly string[] {
    const value = this.#value(key)
    if (value === undefined) return []
    if (!Array.isArray(value)) throw mistyped(key, '[]string', value)
    return value.map((item: unknown) => {
      if (typeof item !== 'string') throw mistyped(key, '[]string', item)
      return item
    })
  }

  textMap(key: string): ReadonlyMap<string, string> {
    const value = this.#value(key)
    if (value === undefined) return new Map()
    if (typeof value !== 'object' || Array.isArray(value)) throw mistyped(key, 'map[string]string', value)
    return new Map(
      Object.entries(value as RawAuthConfig).map(([name, item]) => {
        if (typeof item !== 'string') throw mistyped(`${key}[${name}]`, 'string', item)
        return [name, item]
      }),
    )
  }

  /** Reads an integer number of nanoseconds. Strings are rejected. */
  nanoseconds(key: string): Duration {
    const value = this.#value(key)
    if (value === undefined) return milliseconds(0)
    if (typeof value !== 'number' || !Number.isInteger(value)) throw mistyped(key, 'time.Duration', value)
    return milliseconds(value / 1e6)
  }

  /** Treats null as unset. */
  #value(key: string): NonNullable<unknown> | undefined {
    return this.#values.get(key.toLowerCase())?.[1] ?? undefined
  }
}

const undecodable = (what: string): MusterError =>
  invalidConfig(`error decoding config: 1 error(s) decoding:\n\n* ${what}`)

const mistyped = (key: string, expected: string, found: unknown): MusterError =>
  undecodable(
    `'${key}' expected type '${expected}', got unconvertible type '${Array.isArray(found) ? 'list' : typeof found}'`,
  )
