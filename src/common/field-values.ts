import { isObject } from './plain-data.js'

/*
 * Fields of data that somebody else has written, read as what they are to be: whatever is of another type reads as if
 * it were missing.
 */

/** A text field. */
export const text = (value: unknown): string => (typeof value === 'string' ? value : '')
/** A number field. */
export const number = (value: unknown, otherwise: number): number => (typeof value === 'number' ? value : otherwise)

// Most lists and maps of thousands of entries are empty, and share these.
const emptyList: readonly string[] = []
const emptyMap: Readonly<Record<string, string>> = {}

/** A list of texts. */
export const list = (value: unknown): readonly string[] =>
  Array.isArray(value) && value.length > 0 ? value.map(text) : emptyList

/** A map of texts; null when it is none. */
export function texts(value: unknown): Readonly<Record<string, string>> | null {
  if (!isObject(value)) return null
  const keys = Object.keys(value)
  if (keys.length === 0) return emptyMap
  if (keys.every(key => typeof value[key] === 'string')) return value as Readonly<Record<string, string>>
  return Object.fromEntries(keys.map(key => [key, text(value[key])]))
}
