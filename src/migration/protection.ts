// Finds data that requires a token in the source of a migration, but would not in its destination.
import type { AclAuthorizer } from '../model/acl/access.js'
import { grouped } from '../lib/data/grouped.js'
import { objectsOf } from '../lib/data/plain-data.js'
import { MusterError } from '../lib/errors.js'
import { shortList } from './skipped-records.js'

/** An object that is copied. `acl` means token secrets, which only acl:write reveals. */
export interface CopiedObject {
  readonly resource: 'key' | 'node' | 'service' | 'query' | 'acl'
  readonly name: string
}

export const tokenSecrets: CopiedObject = { resource: 'acl', name: '' }

/** Returns the objects that a request without a token can read. */
export type PublicFilter = (objects: readonly CopiedObject[]) => Promise<readonly CopiedObject[]>

export const allPublic: PublicFilter = objects => Promise.resolve(objects)

/** Returns the objects that are public in the destination only. */
export async function findExposed(
  objects: readonly CopiedObject[],
  source: PublicFilter,
  destination: PublicFilter,
): Promise<readonly CopiedObject[]> {
  const distinct = new Map(objects.map(one => [`${one.resource} ${one.name}`, one]))
  const readable = await destination([...distinct.values()])
  const wasPublic = new Set(await source(readable))
  return readable.filter(one => !wasPublic.has(one))
}

/** The filter for a cluster whose requests without a token get any of these permissions. */
export const publicBy =
  (...permissions: readonly AclAuthorizer[]): PublicFilter =>
  objects =>
    Promise.resolve(
      objects.filter(({ resource, name }) =>
        // acl:write can create a token for anything else.
        permissions.some(
          one => one.allows('acl', 'write') || (resource !== 'acl' && one.allows(resource, 'read', name)),
        ),
      ),
    )

const authorizePath = '/v1/internal/acl/authorize'
/** The most checks that Consul accepts in one request. */
const checksPerRequest = 64

/**
 * The filter for a Consul or muster cluster. If the agent blocks or lacks the endpoint, a source counts as protected
 * and a destination as public.
 * @param post sends a request without a token
 * @throws MusterError MIRROR_REFUSED for any other failure
 */
export const publicAt =
  (
    side: 'source' | 'destination',
    post: (path: string, body: string) => Promise<{ readonly status: number; readonly body: string }>,
  ): PublicFilter =>
  async objects => {
    const found: CopiedObject[] = []
    for (let start = 0; start < objects.length; start += checksPerRequest) {
      const batch = objects.slice(start, start + checksPerRequest)
      const checks = batch.map(({ resource, name }) => ({
        Resource: resource,
        Segment: name,
        Access: resource === 'acl' ? 'write' : 'read',
      }))
      const { status, body } = await post(authorizePath, JSON.stringify(checks))
      // ACLs are disabled.
      if (status === 401) return objects
      if ([403, 404, 405].includes(status)) return side === 'source' ? [] : objects
      if (status !== 200)
        throw new MusterError(
          'MIRROR_REFUSED',
          `the ${side} returned ${status} for ${authorizePath}: ${body.trim().slice(0, 200)}`,
          { hint: 'this request finds out which data requires a token; check that the cluster has a leader' },
        )
      const results = objectsOf(JSON.parse(body))
      found.push(...batch.filter((_, i) => results[i]?.Allow === true))
    }
    return found
  }

const plurals = { key: 'keys', node: 'nodes', service: 'services', query: 'prepared queries', acl: 'token secrets' }

/** Returns a list such as `keys, nodes`, which names no object. */
export const exposedKinds = (objects: readonly CopiedObject[]): string =>
  [...new Set(objects.map(({ resource }) => plurals[resource]))].join(', ')

/** Returns a list such as `keys (a, b), nodes (n1)`. */
export const exposedNames = (objects: readonly CopiedObject[]): string =>
  [...grouped(objects, ({ resource }) => resource)]
    .map(([resource, all]) =>
      resource === 'acl' ? plurals.acl : `${plurals[resource]} (${shortList(all.map(({ name }) => name))})`,
    )
    .join(', ')

/** How to protect a destination. */
export const protectionAdvice =
  'enable ACLs with default_policy "deny", bootstrap them, and give the anonymous and default tokens no more access than in the source'
