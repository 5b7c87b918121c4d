import { revision, type StoreEntry, type Snapshot } from '../../store.js'
import type { EtcdClient } from './etcd-client.js'
import { isCompacted, toStoreError } from './protocol/errors.js'
import type { Keyspace } from './keyspace.js'
import { MusterError } from '../../../lib/errors.js'
import { methods } from './protocol/methods.js'

/** Keys per page: enough to need few requests, but small enough for pages of large values. */
const pageSize = 2000

/** Timeout per page, which may hold hundreds of megabytes. */
const timeoutMs = 30_000

interface EtcdLoadOptions {
  readonly after?: number
  readonly at?: number
  /** How long to retry while there is no Raft leader. */
  readonly holdTimeoutMs?: number
  /** Read the member's local state, which works without a leader. */
  readonly local?: boolean
}

/**
 * Loads from etcd, page by page, the store's entries modified after `after` (0 for all), as of revision `at` or the
 * latest.
 * @throws MusterError STORE_COMPACTED if `at` has been compacted
 */
export async function load(client: EtcdClient, keys: Keyspace, options: EtcdLoadOptions = {}): Promise<Snapshot> {
  for (;;) {
    try {
      return await loadOnce(client, keys, options)
    } catch (error) {
      // If the revision is compacted between two pages, restart from the first page.
      if ((options.at ?? 0) !== 0 || !(error instanceof MusterError) || error.code !== 'STORE_COMPACTED') throw error
    }
  }
}

async function loadOnce(
  client: EtcdClient,
  keys: Keyspace,
  { after = 0, at = 0, holdTimeoutMs, local = false }: EtcdLoadOptions,
): Promise<Snapshot> {
  const entries: StoreEntry[] = []
  let { key } = keys.data
  for (let pinnedRevision = at; ;) {
    const { header, kvs, more } = await client.call(
      methods.range,
      {
        key,
        rangeEnd: keys.data.rangeEnd,
        limit: pageSize,
        revision: pinnedRevision,
        minModRevision: after === 0 ? 0 : after + 1,
        ...(local && { serializable: true }),
      },
      {
        needsLeader: !local,
        mapError: error => (isCompacted(error) ? compactedError(pinnedRevision) : toStoreError(error)),
        timeoutMs,
        ...(holdTimeoutMs === undefined ? {} : { holdTimeoutMs }),
      },
    )
    client.observeTerm(header.raftTerm)
    for (const keyValue of kvs) {
      const userKey = keys.userKey(keyValue.key)
      if (userKey !== undefined) entries.push(keys.entry(userKey, keyValue))
    }
    // Pin the remaining pages to the revision of the first.
    if (pinnedRevision === 0) pinnedRevision = header.revision
    const last = kvs.at(-1)
    if (!more || last === undefined) return { revision: revision(pinnedRevision), entries }
    key = Buffer.concat([last.key, Buffer.from([0])])
  }
}

const compactedError = (at: number): MusterError =>
  new MusterError('STORE_COMPACTED', `revision ${at} has been compacted away`)
