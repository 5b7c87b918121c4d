import { isObject, type Fields } from '../../lib/data/plain-data.js'

const clusterSpecificFields: ReadonlySet<string> = new Set(['CreateIndex', 'ModifyIndex', 'Hash', 'Origin'])

/**
 * Normalizes an object for comparison across clusters. Drops indexes and empty values, which different versions omit or
 * write as null, '' or an empty list.
 */
export const contentOf = (fields: Fields): Fields =>
  Object.fromEntries(
    Object.entries(fields).flatMap(([name, value]) => {
      const normalized = clusterSpecificFields.has(name) ? undefined : withoutEmpty(value)
      return normalized === undefined ? [] : [[name, normalized]]
    }),
  )

function withoutEmpty(value: unknown): unknown {
  if (value === null || value === '' || value === 0 || value === false) return undefined
  if (Array.isArray(value))
    return value.length === 0 ? undefined : value.map((item: unknown) => (isObject(item) ? contentOf(item) : item))
  if (!isObject(value)) return value
  const content = contentOf(value)
  return Object.keys(content).length === 0 ? undefined : content
}
