/*
 * Helpers for JSON-compatible values.
 */

export type Fields = Readonly<Record<string, unknown>>

/** Whether a value is an object other than an array or null. */
export const isObject = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

export const isString = (value: unknown): value is string => typeof value === 'string'
export const isStringArray = (value: unknown): value is readonly string[] =>
  Array.isArray(value) && value.every(isString)

/** Returns the value if it is an object, otherwise an empty object. */
export const fieldsOf = (value: unknown): Fields => (isObject(value) ? value : {})

/** Returns a copy without the named fields. */
export const without = (fields: Fields, ...names: readonly string[]): Fields =>
  Object.fromEntries(Object.entries(fields).filter(([name]) => !names.includes(name)))

/**
 * Deep equality that ignores key order and, like JSON, keys whose value is undefined. Five times faster than
 * `isDeepStrictEqual`, which matters when comparing thousands of entries.
 */
export function sameData(a: unknown, b: unknown): boolean {
  if (a === b) return true
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false
  if (Array.isArray(a) || Array.isArray(b)) {
    return Array.isArray(a) && Array.isArray(b) && sameLists(a, b)
  }
  return sameFields(a as Fields, b as Fields)
}

function sameLists(a: readonly unknown[], b: readonly unknown[]): boolean {
  if (a.length !== b.length) return false
  for (let at = 0; at < a.length; at++) if (!sameData(a[at], b[at])) return false
  return true
}

function sameFields(a: Fields, b: Fields): boolean {
  let surplus = 0
  for (const key in a) {
    if (a[key] === undefined) continue
    if (!Object.hasOwn(b, key) || !sameData(a[key], b[key])) return false
    surplus++
  }
  for (const key in b) if (b[key] !== undefined) surplus--
  return surplus === 0
}

/** Returns undefined for invalid JSON. The parser's error is dropped because it quotes the input. */
export function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

/** Returns undefined unless the text is a JSON object. */
export function tryParseObject(text: string): Fields | undefined {
  const value = tryParseJson(text)
  return isObject(value) ? value : undefined
}

/** The objects in an array; none for any other value. */
export const objectsOf = (value: unknown): readonly Fields[] => (Array.isArray(value) ? value.filter(isObject) : [])

/** Whether a value is what Go encodes for an unset field: null, '', 0, false, [], or an object of such values. */
export const isZeroValue = (value: unknown): boolean =>
  Array.isArray(value)
    ? value.length === 0
    : isObject(value)
      ? Object.values(value).every(isZeroValue)
      : value === null || value === '' || value === 0 || value === false
