import type { Path } from './keys.js'

/** A diagnostic located by key path, before its line is known. */
export interface KeyDiagnostic {
  /** Normalized keys from the root of the file. */
  readonly path: Path
  /** Whether it points at the key or the value. */
  readonly pointsAt: 'key' | 'value'
  readonly severity: 'error' | 'warning'
  readonly code: string
  readonly message: string
  readonly hint?: string
}

const secret = /token|encrypt|secret|password|master|recovery|^"value"$/

/** Whether a key's value must never appear in a message. */
export const isSecret = (key: string): boolean => secret.test(key)

/**
 * Describes a value for a message: `the text "80"`, `the number 5`, `a list`. Long strings are truncated and secrets
 * omitted.
 */
export function describe(value: unknown, key = ''): string {
  if (typeof value === 'string') return isSecret(key) ? 'a text' : `the text ${quote(value)}`
  if (typeof value === 'number') return isSecret(key) ? 'a number' : `the number ${value}`
  if (typeof value === 'boolean') return String(value)
  if (value === null || value === undefined) return 'null'
  return Array.isArray(value) ? 'a list' : 'an object'
}

/** Quotes a string, truncated to 60 characters. */
export const quote = (text: string): string => JSON.stringify(text.length > 60 ? `${text.slice(0, 57)}...` : text)

/** Formats a list as `"a", "b" or "c"`. */
export function alternatives(values: readonly string[]): string {
  const quoted = values.map(quote)
  return quoted.length < 2 ? quoted.join('') : `${quoted.slice(0, -1).join(', ')} or ${quoted.at(-1) ?? ''}`
}
