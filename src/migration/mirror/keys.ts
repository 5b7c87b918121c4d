import { mirrorKeys, type Catalog, type KvData, type KvEntry } from '../../catalog/index.js'
import { readUint64 } from '../../lib/data/big-numbers.js'
import { text } from '../../lib/json/lenient.js'
import type { Fields } from '../../lib/data/plain-data.js'
import type { ConsulApi } from './consul-client.js'
import { filterExisting, unlistedKey, type RoundResult } from './unlisted.js'
import { mirrorCause } from './cause.js'

export interface KeyMirrorDeps {
  readonly catalog: Catalog
  readonly source: ConsulApi
}

/** Batch limits that every store accepts: the number of keys, and the value bytes at which a batch is closed. */
const maxKeys = 40
const enoughBytes = 512 * 1024

/** Makes the mirrored keys under a prefix equal to Consul's listing. */
export async function copyKeys(
  { catalog, source }: KeyMirrorDeps,
  prefix: string,
  closed: AbortSignal,
  rows: readonly Fields[],
): Promise<RoundResult> {
  const listed = rows.filter(({ Key }) => catalog.mirror.covers(text(Key)))
  const pairs = listed.map((remote): KvData => ({
    key: text(remote.Key),
    flags: readUint64(remote.Flags) ?? 0n,
    value: Buffer.from(text(remote.Value), 'base64'),
  }))
  const differs = ({ key, flags, value }: KvData): boolean => {
    const existing = catalog.kv.get(key)
    return existing?.flags !== flags || !existing.value.equals(value) || !catalog.kv.isMirrored(key)
  }
  for (const put of inBatches(pairs.filter(differs)))
    await catalog.execute(mirrorKeys({ put, remove: [] }), mirrorCause)
  const present = new Set(pairs.map(({ key }) => key))
  const missing = copiesBelow(catalog, prefix).filter(({ key }) => !present.has(key) && catalog.mirror.covers(key))
  const hidden = await filterExisting(
    source,
    missing.map(({ key }) => unlistedKey(key)),
    closed,
  )
  const retained = new Set(hidden.map(({ name }) => name))
  for (const copies of inBatches(missing.filter(({ key }) => !retained.has(key))))
    await catalog.execute(mirrorKeys({ put: [], remove: copies.map(({ key }) => key) }), mirrorCause)
  return { counts: { objects: pairs.length, left: 0 }, hidden }
}

/** Returns the mirrored entries under a prefix. */
export const copiesBelow = ({ kv }: Catalog, prefix: string): readonly KvEntry[] =>
  [...kv.keysBelow(prefix)].filter(key => kv.isMirrored(key)).flatMap(key => kv.get(key) ?? [])

export function* inBatches<Row extends KvData>(rows: readonly Row[]): Iterable<readonly Row[]> {
  let batch: Row[] = []
  let bytes = 0
  for (const row of rows) {
    batch.push(row)
    bytes += row.value.length
    if (batch.length < maxKeys && bytes < enoughBytes) continue
    yield batch
    batch = []
    bytes = 0
  }
  if (batch.length > 0) yield batch
}
