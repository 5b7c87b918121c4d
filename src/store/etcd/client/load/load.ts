import { deferred } from '../../../../lib/async/deferred.js'
import { runInSlices } from '../../../../lib/async/in-slices.js'
import { waitAtMost } from '../../../../lib/async/wait-at-most.js'
import { errorCode, MusterError } from '../../../../lib/errors.js'
import type { Snapshot } from '../../../store.js'
import type { EtcdClient, RetryOptions } from '../etcd-client.js'
import { currentRevision, type EtcdWatch, type WatchBatch } from '../etcd-watch.js'
import type { Keyspace } from '../keyspace.js'
import { isCompacted, isFutureRevision, toStoreError } from '../protocol/errors.js'
import type { RangeResponse } from '../protocol/etcd-messages.js'
import { methods } from '../protocol/methods.js'
import type { PageRequest } from './pages.js'
import { Scan } from './scan.js'

/** Timeout per page, which may hold tens of megabytes. */
const pageTimeoutMs = 30_000
const markerTimeoutMs = 1000
const progressIntervalMs = 5000

export interface LoadDeps {
  readonly client: EtcdClient
  readonly keys: Keyspace
  readonly watch: EtcdWatch
}

/**
 * Loads all entries at one revision, which is not older than the call, and waits for a leader as long as it takes. With
 * `local`, reads the member's own state, which works without a leader.
 */
export async function load(deps: LoadDeps, { local = false } = {}): Promise<Snapshot> {
  const backlog: WatchBatch[] = []
  const unsubscribe = deps.watch.subscribe(batch => backlog.push(batch))
  try {
    return await loadWithBacklog(deps, backlog, { local })
  } finally {
    unsubscribe()
  }
}

/**
 * Like {@link load}, for a caller that goes on watching from the result.
 * @param backlog where the caller appends the watch's batches. Those after the result's revision remain there.
 */
export async function loadWithBacklog(
  deps: LoadDeps,
  backlog: WatchBatch[],
  { local = false } = {},
): Promise<Snapshot> {
  const { client, keys } = deps
  const retry: RetryOptions = local ? { needsLeader: false } : { holdTimeoutMs: Infinity }
  const progress = new LoadProgress(client)
  const scan = new Scan(keys, await currentRevision(client, keys, retry), await databaseBytes(client))
  for (let { page } = scan; page !== undefined; { page } = scan) {
    const response = await readPage(client, page, scan.revision, retry)
    if (response !== undefined) {
      progress.onPage(scan.keysRead, response.count)
      scan.addPage(page, response)
    } else if (backlog.length === 0) {
      await advanceWatch(deps).catch((error: unknown) => {
        if (local || errorCode(error) !== 'STORE_NO_LEADER') throw error
      })
    }
    if (scan.page !== undefined) for (const batch of backlog.splice(0)) scan.addEvents(batch)
  }
  const snapshot = await runInSlices(scan.snapshot())
  progress.onDone(snapshot.entries.length)
  return snapshot
}

/**
 * Writes outside the store's prefix advance etcd's revision, but not that of the watch. Resolves as soon as the watch
 * delivers, because a pause would let the next compaction overtake it again.
 */
async function advanceWatch({ client, watch }: LoadDeps): Promise<void> {
  const delivered = deferred<WatchBatch>()
  const unsubscribe = watch.subscribe(delivered.resolve)
  try {
    await watch.writeMarker()
    await waitAtMost(client.clock, markerTimeoutMs, delivered.promise)
  } finally {
    unsubscribe()
  }
}

/** Infinity if unknown: early releases of etcd 3.6 report their status only to the root user. */
const databaseBytes = (client: EtcdClient): Promise<number> =>
  client.call(methods.status, {}, { needsLeader: false }).then(
    ({ dbSizeInUse }) => Number(dbSizeInUse),
    () => Infinity,
  )

/** Resolves to undefined if the member has compacted the revision, or has not reached it yet. */
async function readPage(
  client: EtcdClient,
  { key, rangeEnd, limit }: PageRequest,
  revision: number,
  retry: RetryOptions,
): Promise<RangeResponse | undefined> {
  const mapError = (error: unknown): MusterError =>
    isCompacted(error) || isFutureRevision(error)
      ? new MusterError('STORE_COMPACTED', `etcd does not have revision ${revision}`)
      : toStoreError(error)
  try {
    // A revision is the same on every member, so a page needs no quorum.
    const request = { key, rangeEnd, limit, revision, serializable: true }
    return await client.call(methods.range, request, { ...retry, mapError, timeoutMs: pageTimeoutMs })
  } catch (error) {
    if (errorCode(error) !== 'STORE_COMPACTED') throw error
    return undefined
  }
}

/** Reports on a load that takes long. */
class LoadProgress {
  readonly #client: EtcdClient
  readonly #startedAt: number
  #reportedAt: number | undefined
  #totalKeys = 0

  constructor(client: EtcdClient) {
    this.#client = client
    this.#startedAt = client.clock.monotonic()
  }

  /** The range of the first page is the whole store. */
  onPage(keysBefore: number, keysInRange: number): void {
    if (keysBefore === 0) this.#totalKeys = keysInRange
    const now = this.#client.clock.monotonic()
    if (now - (this.#reportedAt ?? this.#startedAt) < progressIntervalMs) return
    this.#reportedAt = now
    const message = `loading the store from etcd: ${keysBefore} of about ${this.#totalKeys} keys`
    this.#client.report({ kind: 'load-progress', message })
  }

  onDone(keys: number): void {
    if (this.#reportedAt === undefined) return
    const seconds = Math.round((this.#client.clock.monotonic() - this.#startedAt) / 1000)
    this.#client.report({ kind: 'load-progress', message: `loaded ${keys} keys from etcd in ${seconds}s` })
  }
}
