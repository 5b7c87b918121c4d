import { MusterError } from '../../lib/errors.js'
import type { RequestQuery } from '../request/query.js'

const entries = 'kv|session|txn|catalog|health|agent/(?:services?|checks?|health)'
const aclObjects =
  'acl/(?:tokens?(?!/self)|polic(?:y|ies)|roles?|auth-methods?|binding-rules?|templated-polic(?:y|ies)|login)'
const members = 'coordinate|agent/(?:members|force-leave|join)|operator/raft/transfer-leader'
const summaries = 'internal/ui/(?:nodes?|services)|operator/usage'

const under = (...areas: readonly string[]): RegExp => new RegExp(`^/v1/(?:${areas.join('|')})(?:/|$)`)

/** Elsewhere `default` is accepted, as in earlier releases: it is the right name for what muster has. */
const entryPaths = under(entries)

/** Each kind of tenant, with the paths that Consul Enterprise scopes by it. */
const kinds = [
  {
    name: 'Namespaces',
    parameter: 'ns',
    header: 'x-consul-namespace',
    displayName: 'X-Consul-Namespace',
    paths: under(entries, aclObjects, summaries, 'coordinate/update'),
  },
  {
    name: 'Partitions',
    parameter: 'partition',
    header: 'x-consul-partition',
    displayName: 'X-Consul-Partition',
    paths: under(entries, aclObjects, summaries, members),
  },
] as const

/** The headers that {@link rejectTenancy} checks. All have the same length. */
export const tenancyHeaders: ReadonlySet<string> = new Set(kinds.map(({ header }) => header))

/**
 * Rejects requests that name a namespace or partition, as Consul Community Edition does. Ignoring the name would read
 * or write data outside the requested scope.
 * @throws MusterError 400
 */
export function rejectTenancy(path: string, query: RequestQuery, header: (name: string) => string | undefined): void {
  for (const kind of kinds) {
    const inHeader = isRejected(header(kind.header) ?? '', path, kind.paths)
    if (!inHeader && !isRejected(query.first(kind.parameter), path, kind.paths)) continue
    const where = inHeader ? `header: "${kind.displayName}"` : `query parameter: "${kind.parameter}"`
    throw new MusterError('HTTP_TENANCY', `Invalid ${where} - ${kind.name} are a Consul Enterprise feature`, {
      status: 400,
    })
  }
}

const isRejected = (name: string, path: string, scopedPaths: RegExp): boolean =>
  name !== '' && (name === 'default' ? entryPaths : scopedPaths).test(path)

const samenessGroups = 'Sameness groups are a Consul Enterprise feature'

/** Parameters that select data which muster does not have, with the reason. */
const foreignScopes = [
  { parameter: 'peer', reason: 'muster has no cluster peering', paths: under('catalog|health|internal/ui') },
  { parameter: 'sg', reason: samenessGroups, paths: under('catalog|health') },
  { parameter: 'sameness-group', reason: samenessGroups, paths: under('catalog|health') },
  { parameter: 'authmethod-ns', reason: 'Namespaces are a Consul Enterprise feature', paths: under('acl/tokens') },
] as const

/**
 * Rejects requests for the data of a peer or a similar scope, which would otherwise get local data.
 * @throws MusterError 400
 */
export function rejectForeignScope(path: string, query: RequestQuery): void {
  for (const { parameter, reason, paths } of foreignScopes)
    if (query.has(parameter) && query.all(parameter).some(value => value !== '') && paths.test(path))
      throw new MusterError('HTTP_TENANCY', `Invalid query parameter: "${parameter}" - ${reason}`, { status: 400 })
}
