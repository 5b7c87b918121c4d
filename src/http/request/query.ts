import { parseBool } from '../../lib/text/parse-bool.js'
import { detached } from '../../lib/text/detached.js'
import { badParameter } from './bad-parameter.js'

/** The decoded query parameters. Invalid escape sequences are left unchanged. */
export class RequestQuery {
  /** Undefined for an empty query string, as in most writes, since constructing it costs more than all lookups. */
  readonly #parameters: URLSearchParams | undefined
  readonly #search: string

  constructor(search: string) {
    this.#search = search
    // URLSearchParams strips a leading `?`, which here is part of the first parameter's name.
    const escaped = search.startsWith('?') ? `?${search}` : search
    this.#parameters = search === '' ? undefined : new URLSearchParams(escaped)
  }

  /** Whether the parameter is present, with or without a value, as in `?stale`. */
  has(name: string): boolean {
    return this.#parameters?.has(name) ?? false
  }

  /** Returns the first value, or '' if there is none. */
  first(name: string): string {
    return detached(this.#parameters?.get(name) ?? '', this.#search)
  }

  /** Every value, in order. */
  all(name: string): readonly string[] {
    return this.#parameters?.getAll(name) ?? []
  }

  /** Name and value of every parameter, in order. */
  entries(): Iterable<readonly [string, string]> {
    return this.#parameters ?? []
  }

  /**
   * Reads a boolean: false if absent, true if present without a value.
   * @throws MusterError 400 with `errorMessage` if the value is not a boolean
   */
  flag(name: string, errorMessage: string): boolean {
    if (!this.has(name)) return false
    const text = this.first(name)
    const value = text === '' ? true : parseBool(text)
    if (value === undefined) throw badParameter(errorMessage)
    return value
  }
}

/** Appends a parameter to a request target. */
export const withParameter = (target: string, name: string, value: string): string =>
  `${target}${target.includes('?') ? '&' : '?'}${name}=${encodeURIComponent(value)}`

/** Removes parameters from a request target, however their names are encoded. The others keep their encoding. */
export function withoutParameters(target: string, names: readonly string[]): string {
  const [path = '', ...search] = target.split('?')
  const pairs = search.join('?').split('&')
  const others = pairs.filter(pair => !names.some(name => new RequestQuery(pair).has(name))).join('&')
  return others === '' ? path : `${path}?${others}`
}
