import type { Fields } from '../../../lib/data/plain-data.js'
import { findMissingObjects, type ConsulApi } from './consul-client.js'

/** A mirrored object that is missing from Consul's listing. */
export interface Unlisted {
  /** For the log. */
  readonly name: string
  /** The transaction operation that reads it. */
  readonly operation: Fields
}

export const unlistedKey = (key: string): Unlisted => ({ name: key, operation: { KV: { Verb: 'get', Key: key } } })

export const unlistedNode = (node: string): Unlisted => ({
  name: node,
  operation: { Node: { Verb: 'get', Node: { Node: node } } },
})

export const unlistedService = (node: string, id: string): Unlisted => ({
  name: `${id} on ${node}`,
  operation: { Service: { Verb: 'get', Node: node, Service: { ID: id } } },
})

/** Maximum operations per transaction that all Consul versions accept. */
const maxOperations = 64

/**
 * Returns the objects that still exist in Consul. Listings silently omit what the token cannot read, but a transaction
 * reports "doesn't exist" only for objects that are really gone.
 * @throws MusterError MIRROR_REFUSED, MIRROR_UNREACHABLE
 */
export async function filterExisting<Row extends Unlisted>(
  api: ConsulApi,
  unlisted: readonly Row[],
  closing: AbortSignal,
): Promise<readonly Row[]> {
  const there: Row[] = []
  for (let start = 0; start < unlisted.length; start += maxOperations) {
    const portion = unlisted.slice(start, start + maxOperations)
    const operations = portion.map(({ operation }) => operation)
    const absent = await findMissingObjects(api, operations, closing)
    there.push(...portion.filter((_, place) => !absent.has(place)))
  }
  return there
}
