import { MusterError } from '../../lib/errors.js'
import type { Query } from '../request/query.js'

/** Paths that Consul Enterprise scopes by namespace. */
const namespacedPaths = /^\/v1\/(?:kv|session|txn|catalog|health|agent\/(?:services?|checks?|health))(?:\/|$)/

const kinds = [
  { name: 'Namespaces', parameter: 'ns', header: 'x-consul-namespace', shown: 'X-Consul-Namespace' },
  { name: 'Partitions', parameter: 'partition', header: 'x-consul-partition', shown: 'X-Consul-Partition' },
] as const

/** The headers that {@link rejectTenancy} checks. All have the same length. */
export const tenancyHeaders: ReadonlySet<string> = new Set(kinds.map(({ header }) => header))

/**
 * Rejects requests that name a namespace or partition, as Consul Community Edition does. Ignoring the name would read
 * or write data outside the requested scope.
 * @throws MusterError 400
 */
export function rejectTenancy(path: string, query: Query, header: (name: string) => string | undefined): void {
  for (const kind of kinds) {
    const inHeader = (header(kind.header) ?? '') !== ''
    if ((!inHeader && query.first(kind.parameter) === '') || !namespacedPaths.test(path)) continue
    const where = inHeader ? `header: "${kind.shown}"` : `query parameter: "${kind.parameter}"`
    throw new MusterError('HTTP_TENANCY', `Invalid ${where} - ${kind.name} are a Consul Enterprise feature`, {
      status: 400,
    })
  }
}
