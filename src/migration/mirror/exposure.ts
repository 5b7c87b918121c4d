import type { AclAuthorizer } from '../../model/acl/access.js'
import type { CatalogReads } from '../../catalog/index.js'
import { text } from '../../lib/json/lenient.js'
import { objectsOf } from '../../lib/data/plain-data.js'
import { errorCode, errorMessage } from '../../lib/errors.js'
import { isExportedCopy } from '../export/mark.js'
import { findExposed, publicAt, publicBy, type CopiedObject } from '../protection.js'
import { keysPath, noNodesError, postWithoutToken, queryConsul, type ConsulApi } from './consul-client.js'
import type { ConsulCache } from '../cache/consul-cache.js'

export interface ExposureDeps {
  readonly catalog: CatalogReads
  readonly source: ConsulApi
  readonly cache: Pick<ConsulCache, 'read'>
  readonly prefixes: readonly string[]
  /** The permissions that anyone has in this cluster. */
  readonly anyone: readonly AclAuthorizer[]
}

/** What a mirror serves to anyone, although its source requires a token for it. */
export interface Exposure {
  readonly objects: readonly CopiedObject[]
  /** Whether the mirror has been copying this data already, so that stopping it would protect nothing. */
  readonly isEstablished: boolean
}

/**
 * Compares what anyone can read here and in the source. Returns undefined if the mirror exposes nothing.
 * @throws MusterError MIRROR_REFUSED, MIRROR_UNREACHABLE
 */
export async function findExposure(deps: ExposureDeps, closed: AbortSignal): Promise<Exposure | undefined> {
  const { catalog, source, prefixes, anyone } = deps
  // Without a token, the mirror sees only what is public.
  if (source.token === '' || !anyone.some(readsSomething)) return undefined
  const hasRun = hasMirrored(deps)
  const listed = await listSource(deps, hasRun, closed)
  // Placeholders for keys that will be written later.
  const future = prefixes.map((prefix): CopiedObject => ({ resource: 'key', name: `${prefix}*` }))
  const objects = await findExposed(
    [...listed, ...future],
    publicAt('source', (path, body) => postWithoutToken(source, path, body, closed)),
    publicBy(...anyone),
  )
  if (objects.length === 0) return undefined
  // A mirror that ran without a token has copied none of the protected objects.
  const existing = objects.filter(one => !future.includes(one))
  return { objects, isEstablished: hasRun && (existing.length === 0 || existing.some(one => isCopied(catalog, one))) }
}

const readsSomething = (permissions: AclAuthorizer): boolean =>
  permissions.allows('acl', 'write')
  || (['key', 'node', 'service'] as const).some(resource => permissions.allowsSome(resource, 'read'))

/** Whether the catalog has copies from the same source, made with the same or wider prefixes. */
function hasMirrored({ catalog: { mirror, nodes, kv }, source, prefixes }: ExposureDeps): boolean {
  const { address, prefixes: previous = [] } = mirror.get() ?? {}
  if (address !== source.address || !prefixes.every(prefix => previous.some(one => prefix.startsWith(one))))
    return false
  return [...nodes.all()].some(isMirroredNode) || [...kv.keysBelow('')].some(key => kv.isMirrored(key))
}

const isMirroredNode = (node: { readonly origin?: string } | undefined): boolean => node?.origin !== undefined

function isCopied({ kv, nodes, health }: CatalogReads, { resource, name }: CopiedObject): boolean {
  if (resource === 'key') return kv.isMirrored(name)
  if (resource === 'node') return isMirroredNode(nodes.find(name))
  return health.instances(name).some(({ node }) => isMirroredNode(node))
}

/** Lists what the mirror would copy. A mirror that has run continues with the parts that its token can list. */
async function listSource(
  { source, cache, prefixes }: ExposureDeps,
  hasRun: boolean,
  closed: AbortSignal,
): Promise<readonly CopiedObject[]> {
  const noneIfRejected = (error: unknown): [] => {
    if (hasRun && errorCode(error) === 'MIRROR_REFUSED') return []
    throw error
  }
  const listKeys = async (prefix: string): Promise<readonly unknown[]> => {
    const { body = '[]' } = await queryConsul(source, `${keysPath(prefix)}?keys`, 0, closed)
    return JSON.parse(body.toString()) as readonly unknown[]
  }
  const nodes = await cache.read(closed).then(
    snapshot => [...snapshot.nodes.values()].filter(node => !isExportedCopy(node)),
    // A token may be allowed to read only keys.
    (error: unknown) => (errorMessage(error) === noNodesError(source).message ? [] : noneIfRejected(error)),
  )
  const keys = (await Promise.all(prefixes.map(prefix => listKeys(prefix).catch(noneIfRejected)))).flat()
  if (!hasRun && nodes.length + keys.length === 0) throw noNodesError(source)
  const named = (resource: CopiedObject['resource'], name: unknown): CopiedObject => ({ resource, name: text(name) })
  return [
    ...keys.map(key => named('key', key)),
    ...nodes.flatMap(({ Node, Services }) => [
      named('node', Node),
      ...objectsOf(Services).map(({ Service }) => named('service', Service)),
    ]),
  ]
}
