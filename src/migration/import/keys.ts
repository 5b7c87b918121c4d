import { jsonOf } from '../../api-client/response.js'
import type { AgentClient, ApiQuery } from '../../api-client/types.js'
import { mapConcurrently } from '../../lib/async/map-concurrently.js'
import { chunks } from '../../lib/data/chunks.js'
import { errorMessage } from '../../lib/errors.js'
import { kvPairs, kvWrite, type KvPair } from '../../api-client/kv.js'
import { meansInvalidKeyName } from '../../model/api/error-texts.js'

/** The differences between two clusters for one group of keys. */
export interface KeyDifference {
  readonly added: readonly KvPair[]
  readonly changed: readonly KvPair[]
  readonly same: number
}

/** @throws MusterError CLI_ANSWER, CLI_UNREACHABLE */
export async function keyNames(client: AgentClient, query: ApiQuery): Promise<readonly string[]> {
  const response = await client.request('GET', '/v1/kv/', { keys: '', ...query })
  // 404: there are no keys.
  if (response.status === 404) return []
  return jsonOf<readonly string[]>(response)
}

/**
 * Compares the KV stores of two clusters one top-level folder at a time, to limit memory use.
 * @throws MusterError CLI_ANSWER, CLI_UNREACHABLE
 */
export async function* compareKeys(from: AgentClient, to: AgentClient): AsyncGenerator<KeyDifference> {
  for (const batch of await keyBatches(from))
    yield difference(...(await Promise.all([pairsOf(from, batch), pairsOf(to, batch)])))
}

/** Returns the names in groups that can be read at once: each top-level folder by itself, and then the other keys. */
export async function keyBatches(client: AgentClient): Promise<readonly (readonly string[])[]> {
  const names = await keyNames(client, { separator: '/' })
  const folders = names.filter(name => name.endsWith('/'))
  const single = names.filter(name => !name.endsWith('/'))
  return [...chunks(folders, 1), ...chunks(single, concurrency)]
}

export const pairsOf = async (client: AgentClient, batch: readonly string[]): Promise<readonly KvPair[]> =>
  (await Promise.all(batch.map(name => pairsAt(client, name)))).flat()

/** Reads a key or a folder. Since 1.22, Consul rejects a path with a name such as `a%20b`, but lists such a key. */
async function pairsAt(client: AgentClient, name: string): Promise<readonly KvPair[]> {
  const isFolder = name.endsWith('/')
  try {
    return await kvPairs(client, name, isFolder ? { recurse: '' } : {})
  } catch (error) {
    if (!meansInvalidKeyName(errorMessage(error))) throw error
    return (await kvPairs(client, '', { recurse: '' })).filter(({ key }) =>
      isFolder ? key.startsWith(name) : key === name,
    )
  }
}

function difference(desired: readonly KvPair[], present: readonly KvPair[]): KeyDifference {
  const byKey = new Map(present.map(pair => [pair.key, pair]))
  const added = desired.filter(({ key }) => !byKey.has(key))
  const changed = desired.filter(({ key, value, flags }) => {
    const existing = byKey.get(key)
    return existing !== undefined && !(existing.flags === flags && existing.value.equals(value))
  })
  return { added, changed, same: desired.length - added.length - changed.length }
}

/** Number of keys read or written concurrently. */
const concurrency = 32

/**
 * Writes keys with their flags concurrently.
 * @param onError called for each write that fails
 */
export async function writeKeys(
  to: AgentClient,
  pairs: readonly KvPair[],
  onError: (key: string, error: unknown) => void,
): Promise<void> {
  await mapConcurrently(pairs, concurrency, ({ key, flags, value }) =>
    kvWrite(to, 'PUT', key, { flags: String(flags) }, value).catch((error: unknown) => {
      onError(key, error)
    }),
  )
}
