import { unexpected, successful } from './response.js'
import type { AgentClient, ApiQuery } from './types.js'
import { parseExactly, readUint64 } from '../lib/data/big-numbers.js'
import type { KvEntryJson } from '../model/api/data.js'
import { whyHidden } from './hidden-results.js'
import { pathSegment } from '../lib/http/path-segment.js'

export interface KvPair {
  readonly key: string
  readonly value: Buffer
  readonly flags: bigint
  readonly lockIndex: number
  readonly session: string
  readonly createIndex: number
  readonly modifyIndex: number
}

/** Strips a leading slash, which users often type although keys never start with one. */
export const keyArgument = (text: string | undefined): string => (text ?? '').replace(/^\//, '')

/** Whether a prefix is empty or has only slashes, as `"$APP/"` has when the variable is not set. */
export const isWholeStore = (prefix: string): boolean => /^\/*$/.test(prefix)

export const kvPath = (key: string): string => `/v1/kv/${pathSegment(key)}`

/**
 * Returns the matching entries, or none for a 404.
 * @throws MusterError CLI_ANSWER, CLI_UNREACHABLE
 */
export async function kvPairs(client: AgentClient, key: string, query: ApiQuery): Promise<readonly KvPair[]> {
  return (await kvQuery(client, key, query)).pairs
}

export interface KvListing<Pair = KvPair> {
  readonly pairs: readonly Pair[]
  /** For a blocking query. */
  readonly index: string
  /** Whether the agent reports that ACLs hide entries. */
  readonly isFiltered: boolean
  /** The result of {@link whyHidden}. */
  readonly hidden: string | undefined
}

/**
 * Like {@link kvPairs}, with what the headers report. `signal` aborts the request.
 * @throws as {@link kvPairs}
 */
export async function kvQuery(
  client: AgentClient,
  key: string,
  query: ApiQuery,
  signal?: AbortSignal,
): Promise<KvListing> {
  const listing = await kvRows(client, key, query, signal)
  return {
    ...listing,
    pairs: listing.pairs.map(row => ({
      key: row.Key,
      value: Buffer.from(row.Value ?? '', 'base64'),
      flags: flagsOf(row),
      lockIndex: row.LockIndex,
      session: row.Session ?? '',
      createIndex: row.CreateIndex,
      modifyIndex: row.ModifyIndex,
    })),
  }
}

export const flagsOf = (row: KvEntryJson): bigint => readUint64(row.Flags) ?? 0n

/** Like {@link kvQuery}, without decoding the entries. */
export async function kvRows(
  client: AgentClient,
  key: string,
  query: ApiQuery,
  signal?: AbortSignal,
): Promise<KvListing<KvEntryJson>> {
  const response = await client.request('GET', kvPath(key), query, undefined, signal)
  const { status, body, headers } = response
  if (status !== 200 && status !== 404) throw unexpected(response)
  return {
    pairs: status === 404 ? [] : (parseExactly(body) as readonly KvEntryJson[]),
    index: String(headers['x-consul-index'] ?? ''),
    isFiltered: 'x-consul-results-filtered-by-acls' in headers,
    hidden: whyHidden(response),
  }
}

/**
 * Writes or deletes a key and returns the API's boolean result. `signal` aborts the request.
 * @throws MusterError CLI_ANSWER, CLI_UNREACHABLE
 */
export async function kvWrite(
  client: AgentClient,
  method: 'PUT' | 'DELETE',
  key: string,
  query: ApiQuery,
  body?: Buffer,
  signal?: AbortSignal,
): Promise<boolean> {
  const response = successful(await client.request(method, kvPath(key), query, body, signal))
  return response.body.trim() === 'true'
}
