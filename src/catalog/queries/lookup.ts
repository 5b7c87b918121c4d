import { MusterError } from '../../lib/errors.js'
import { isUuid } from '../../lib/text/uuid.js'
import type { CatalogReads } from '../api.js'
import { uuidError } from '../uuid-error.js'
import { fillTemplate } from '../../model/queries/template.js'
import { isTemplate, type PreparedQuery } from './types.js'

/**
 * Maximum name length for lookups, in characters. Longer names cannot be stored, and the limit bounds the cost of a
 * template.
 */
const maxLookup = 1024

/** @throws MusterError QUERY_INVALID with Consul's message if the ID is malformed */
export function assertQueryId(text: string): void {
  const problem = uuidError(text)
  if (problem !== undefined) throw new MusterError('QUERY_INVALID', `failed prepared query lookup: ${problem}`)
}

/**
 * Resolves a query by ID, then by exact name, then as the template with the longest matching prefix. Templates are
 * rendered for the name.
 * @throws MusterError QUERY_IS_TEMPLATE for a template's ID, since rendering requires a name
 */
export function resolveQuery(reads: Pick<CatalogReads, 'queries'>, idOrName: string): PreparedQuery | undefined {
  if (idOrName === '' || idOrName.length > maxLookup) return undefined
  const identified = isUuid(idOrName) ? reads.queries.get(idOrName) : undefined
  if (identified !== undefined) {
    if (!isTemplate(identified)) return identified
    throw new MusterError('QUERY_IS_TEMPLATE', 'prepared query templates can only be resolved up by name, not by ID')
  }
  const found = reads.queries.named(idOrName) ?? reads.queries.templateFor(idOrName)
  return found === undefined || !isTemplate(found) ? found : fillTemplate(found, idOrName)
}
