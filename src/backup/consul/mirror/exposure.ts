import type { AclAuthorizer } from '../../../model/acl/access.js'
import type { CatalogReads } from '../../../catalog/index.js'
import { text } from '../../../lib/data/field-values.js'
import { objectsOf } from '../../../lib/data/plain-data.js'
import { errorCode } from '../../../lib/errors.js'
import { isExportedCopy } from '../export/mark.js'
import { findExposed, publicAt, publicBy, type CopiedObject } from '../protection.js'
import { keysPath, nodesPath, noNodesError, postWithoutToken, queryConsul, type ConsulApi } from './consul-client.js'

export interface ExposureDeps {
  readonly catalog: CatalogReads
  readonly source: ConsulApi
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
  { source, prefixes }: ExposureDeps,
  hasRun: boolean,
  closed: AbortSignal,
): Promise<readonly CopiedObject[]> {
  const list = async (path: string): Promise<readonly unknown[]> => {
    try {
      return JSON.parse((await queryConsul(source, path, 0, closed)).body ?? '[]') as readonly unknown[]
    } catch (error) {
      if (hasRun && errorCode(error) === 'MIRROR_REFUSED') return []
      throw error
    }
  }
  const nodes = objectsOf(await list(nodesPath)).filter(node => !isExportedCopy(node))
  const keys = (await Promise.all(prefixes.map(prefix => list(`${keysPath(prefix)}?keys`)))).flat()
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
