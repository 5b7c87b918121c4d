import { createHash } from 'node:crypto'
import { isObject } from '../lib/data/plain-data.js'
import { compareText } from '../lib/text/text-order.js'

/*
 * Servers compare digests, so their derivation is a protocol: a release that changes it makes the files of a cluster
 * differ until every server has been upgraded. The hashes of a set are combined with XOR, which is independent of their
 * order and can be updated for one element.
 */

/** Hashes JSON data, in which the order of keys does not matter, followed by bytes. */
export function hashOf(data: unknown, bytes: Uint8Array = new Uint8Array(0)): bigint {
  const sorted = (_key: string, value: unknown): unknown =>
    isObject(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => compareText(a, b))) : value
  return BigInt(
    `0x${createHash('sha256')
      .update(JSON.stringify([data], sorted))
      .update(bytes)
      .digest('hex')}`,
  )
}

/** Combines the hashes of distinct objects. Returns '' if there are none. */
export const digestOf = (hashes: readonly bigint[]): string =>
  hashes.length === 0 ? '' : hashes.reduce((all, hash) => all ^ hash).toString(16)
