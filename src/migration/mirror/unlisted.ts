import type { Fields } from '../../lib/data/plain-data.js'
import { errorMessage } from '../../lib/errors.js'
import { maxOperations, runTransaction, type ConsulApi } from './consul-client.js'
import { meansInvalidKeyInTransaction, meansMissingEntry } from '../../model/api/error-texts.js'

export interface RoundResult {
  /** `left` counts the objects that were skipped because this cluster manages them. */
  readonly counts: { readonly objects: number; readonly left: number }
  readonly hidden: readonly Unlisted[]
  readonly invalid?: readonly InvalidEntry[]
}

/** A node or service that Consul has accepted, and that muster rejects. */
export interface InvalidEntry {
  /** For the log. */
  readonly name: string
  readonly reason: string
}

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
  const present: Row[] = []
  for (let start = 0; start < unlisted.length; start += maxOperations) {
    const batch = unlisted.slice(start, start + maxOperations)
    present.push(...(await existingIn(api, batch, closing)))
  }
  return present
}

/** Since 1.22.5, one key such as `../a` fails the whole transaction. Such a key counts as existing. */
async function existingIn<Row extends Unlisted>(
  api: ConsulApi,
  batch: readonly Row[],
  closing: AbortSignal,
): Promise<readonly Row[]> {
  try {
    const { errors } = await runTransaction(
      api,
      batch.map(({ operation }) => operation),
      closing,
    )
    const absent = new Set(errors.filter(({ reason }) => meansMissingEntry(reason)).map(({ index }) => index))
    return batch.filter((_, index) => !absent.has(index))
  } catch (error) {
    if (!meansInvalidKeyInTransaction(errorMessage(error))) throw error
    if (batch.length === 1) return batch
    const present: Row[] = []
    for (const row of batch) present.push(...(await existingIn(api, [row], closing)))
    return present
  }
}
