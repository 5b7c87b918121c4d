import { isObject } from '../data/plain-data.js'

/*
 * Lenient readers for fields of external data. A value of the wrong type is treated as missing.
 */

/** Reads a string; '' if missing. */
export const text = (value: unknown): string => (typeof value === 'string' ? value : '')
export const number = (value: unknown, fallback: number): number => (typeof value === 'number' ? value : fallback)

// Shared instances, because most lists and maps in thousands of entries are empty.
const emptyList: readonly string[] = []
const emptyMap: Readonly<Record<string, string>> = {}

export const list = (value: unknown): readonly string[] =>
  Array.isArray(value) && value.length > 0 ? value.map(text) : emptyList

/** Reads a map of strings. Returns null if the value is not an object. */
export function stringMap(value: unknown): Readonly<Record<string, string>> | null {
  if (!isObject(value)) return null
  const keys = Object.keys(value)
  if (keys.length === 0) return emptyMap
  if (keys.every(key => typeof value[key] === 'string')) return value as Readonly<Record<string, string>>
  return Object.fromEntries(keys.map(key => [key, text(value[key])]))
}
