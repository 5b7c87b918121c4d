import type { DefaultPolicy } from '../policy/index.js'
import { TokenPermissions } from '../acl/store/index.js'
import type { CatalogReads } from '../catalog/index.js'
import { allPublic, findExposed, publicBy, tokenSecrets, type CopiedObject, type PublicFilter } from './protection.js'

/**
 * Returns the objects of a snapshot with ACLs that become public when it is restored. A snapshot does not record its
 * default policy, so that counts as deny.
 * @param defaultPolicy that of the destination; undefined if its ACLs are disabled
 */
export function findExposedInSnapshot(
  state: CatalogReads,
  defaultPolicy: DefaultPolicy | undefined,
  { datacenter, now }: { readonly datacenter: string; readonly now: number },
): Promise<readonly CopiedObject[]> {
  if (defaultPolicy === 'deny') return Promise.resolve([])
  const publicUnder = (policy: DefaultPolicy): PublicFilter =>
    publicBy(new TokenPermissions({ state, datacenter, defaultPolicy: policy, now: () => now }).of('').authorizer)
  const named = (resource: CopiedObject['resource'], names: Iterable<string>): readonly CopiedObject[] =>
    [...names].map(name => ({ resource, name }))
  const queries = [...state.queries.all()]
  const objects = [
    ...named('key', state.kv.keysBelow('')),
    ...named(
      'node',
      [...state.nodes.all()].map(({ node }) => node),
    ),
    ...named(
      'service',
      [...state.services.names()].map(({ name }) => name),
    ),
    ...named(
      'query',
      queries.map(({ name }) => name),
    ),
    ...(queries.some(({ token }) => token !== '') ? [tokenSecrets] : []),
  ]
  return findExposed(objects, publicUnder('deny'), defaultPolicy === undefined ? allPublic : publicUnder(defaultPolicy))
}
