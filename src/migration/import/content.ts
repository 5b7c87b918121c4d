import type { SkippedRecordList } from '../index.js'
import { isObject, without, type Fields } from '../../lib/data/plain-data.js'

const clusterSpecificFields: ReadonlySet<string> = new Set(['CreateIndex', 'ModifyIndex', 'Hash', 'Origin'])

/** Maps whose keys the user chooses. Each of their entries is data, even an empty one. */
const userMaps: ReadonlySet<string> = new Set([
  'Meta',
  'NodeMeta',
  'ServiceMeta',
  'Header',
  'ClaimMappings',
  'ListClaimMappings',
])

/**
 * Normalizes an object for comparison across clusters. Drops indexes and empty values, which different versions omit or
 * write as null, '' or an empty list.
 */
export const contentOf = (fields: Fields): Fields =>
  Object.fromEntries(
    Object.entries(fields).flatMap(([name, value]) => {
      if (userMaps.has(name) && isObject(value) && Object.keys(value).length > 0) return [[name, value]]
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

/** Removes a field of a newer Consul that muster's API would reject, and reports it if it has a value. */
export function withoutUnsupported(fields: Fields, field: string, skipped: SkippedRecordList, owner: string): Fields {
  if (field in contentOf(fields)) skipped.add(`${field} field`, 'muster does not have it', owner)
  return without(fields, field)
}
