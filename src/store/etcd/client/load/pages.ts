import { prefixRangeEnd, type Keyspace } from '../keyspace.js'
import type { RangeResponse } from '../protocol/etcd-messages.js'

/*
 * Divides a store into range requests. etcd counts all keys of a range, whatever the limit is, so pages that each
 * extend to the end of the store would take quadratic time. A page therefore ends with the keys that share the first
 * `depth` bytes of its start, and the depth adapts to the counts that etcd returns.
 */

export interface PageRequest {
  readonly key: Buffer
  readonly rangeEnd: Buffer
  readonly limit: number
  readonly maxLimit: number
  readonly depth: number
}

/** etcd limits a page only by its keys. The next values may always be large, unless the whole database is small. */
const maxPageKeys = { smallDatabase: 2048, largeDatabase: 128 }
/** As much as 128 values of the default maximum size. */
const smallDatabaseBytes = 64 * 2 ** 20
/** Pages of large values are shortened to about this size. */
const targetBytes = 4 * 2 ** 20
/** A range that has keys for more pages is narrowed. */
const maxRangePages = 16

export function firstPage(keys: Keyspace, databaseBytes: number): PageRequest {
  const limit = databaseBytes <= smallDatabaseBytes ? maxPageKeys.smallDatabase : maxPageKeys.largeDatabase
  return { ...keys.data, limit, maxLimit: limit, depth: keys.prefixBytes }
}

/** Returns undefined after the last page. */
export function nextPage(
  keys: Keyspace,
  page: PageRequest,
  { kvs, more, count }: Omit<RangeResponse, 'header'>,
): PageRequest | undefined {
  const { maxLimit } = page
  const bytes = kvs.reduce((sum, { key, value }) => sum + key.length + value.length, 0)
  const limit = bytes === 0 ? page.limit : Math.min(maxLimit, Math.ceil((kvs.length * targetBytes) / bytes))
  const startingAt = (key: Buffer, depth: number): PageRequest => ({
    key,
    rangeEnd: prefixRangeEnd(key.subarray(0, depth)),
    limit,
    maxLimit,
    depth,
  })
  const [first] = kvs
  const last = kvs.at(-1)
  if (more && first !== undefined && last !== undefined) {
    const depth =
      count > maxRangePages * maxLimit ? Math.max(page.depth + 1, sharedBytes(first.key, last.key)) : page.depth
    return startingAt(Buffer.concat([last.key, Buffer.from([0])]), depth)
  }
  if (page.rangeEnd.equals(keys.data.rangeEnd)) return undefined
  // The next prefix of the same length probably has as many keys as this one. If those were few, widen the range.
  const hadFewKeys = page.key.length <= page.depth && count < maxLimit
  return startingAt(page.rangeEnd, Math.min(page.rangeEnd.length, hadFewKeys ? page.depth - 1 : page.depth))
}

function sharedBytes(first: Buffer, last: Buffer): number {
  const difference = first.findIndex((byte, at) => byte !== last[at])
  return difference === -1 ? first.length : difference
}
