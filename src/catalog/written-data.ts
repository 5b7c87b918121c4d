import { anonymousAccessor } from '../model/acl/access.js'
import type { DeclaredAclKind } from '../policy/index.js'
import { sameName } from '../lib/text/same-name.js'
import { builtinPolicy } from './acl/management.js'
import { declaredLocation } from './acl/origins.js'
import type { Token } from './acl/types.js'
import type { CatalogReads } from './api.js'

/** The agent that a catalog belongs to. `initialToken` is the secret of its configured management token, or ''. */
export interface CatalogOwner {
  readonly id: string
  readonly name: string
  readonly initialToken: string
  /** Whether its files declare this value as the initial value of a key. The catalog does not mark such keys. */
  readonly isInitialValue?: (key: string, value: Uint8Array) => boolean
}

/**
 * Counts, by kind, what would be lost with a single server's catalog. Omits what its agent creates again: its own node
 * with its services and checks, what its files declare, and ACL objects that are built in or replicated.
 */
export function countWrittenData(catalog: CatalogReads, owner: CatalogOwner): Readonly<Record<string, number>> {
  const { origins } = catalog
  // A clone has another name and ID than the server that wrote the catalog. Only a server has the service `consul`.
  const nodes = [...catalog.nodes.all()].filter(
    ({ node }) => origins.get('node', node.toLowerCase()) === undefined && !catalog.services.get(node, 'consul'),
  )
  const isDeclared = (key: string): boolean =>
    origins.get('key', key) !== undefined
    || owner.isInitialValue?.(key, catalog.kv.get(key)?.value ?? new Uint8Array()) === true
  const counts = {
    'keys': [...catalog.kv.keysBelow('')].filter(key => !isDeclared(key)).length,
    'other nodes': nodes.filter(({ id, node }) => !sameName(id, owner.id) && !sameName(node, owner.name)).length,
    'sessions': catalog.sessions.all().length,
    'prepared queries': catalog.queries.all().filter(({ id }) => origins.get('query', id) === undefined).length,
    'ACL objects': countAclObjects(catalog, owner),
  }
  return Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0))
}

function countAclObjects(catalog: CatalogReads, { initialToken }: CatalogOwner): number {
  const isSecondary = catalog.aclReplication.all().length > 0
  const isWritten = (token: Token): boolean =>
    token.accessor === anonymousAccessor
      ? !isSecondary && token.modified !== token.created
      : token.secret !== initialToken && (token.local || !isSecondary)
  const unlessReplicated = <Row>(rows: readonly Row[]): readonly Row[] => (isSecondary ? [] : rows)
  const ids: Record<DeclaredAclKind, readonly string[]> = {
    'token': catalog.tokens.all().flatMap(token => (isWritten(token) ? token.accessor : [])),
    'policy': unlessReplicated(catalog.policies.all()).flatMap(({ id }) => (builtinPolicy(id) ? [] : id)),
    'role': unlessReplicated(catalog.roles.all()).map(({ id }) => id),
    'auth-method': catalog.authMethods.all().map(({ name }) => name),
    'binding-rule': catalog.bindingRules.all().map(({ id }) => id),
    'join-token': catalog.joinTokens.all().map(({ id }) => id),
  }
  return (Object.keys(ids) as DeclaredAclKind[]).flatMap(kind =>
    ids[kind].filter(id => declaredLocation(catalog, kind, id) === undefined),
  ).length
}
