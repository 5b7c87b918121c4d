import { runInSlices, visiting } from '../../../lib/async/in-slices.js'
import { changeRevision, WatchHub, type HistoryLimits } from '../../watch-hub.js'
import { revision, type Revision, type Snapshot, type StoreChange, type StoreEntry } from '../../store.js'
import { AttemptBackoff, type EtcdClient } from './etcd-client.js'
import type { EtcdStream } from './channel.js'
import { detailsOf, isEndpointError } from './protocol/errors.js'
import type { FormatGuard } from './format.js'
import type { Keyspace } from './keyspace.js'
import { load } from './load.js'
import { eventType, type WatchRequest, type WatchResponse } from './protocol/etcd-messages.js'
import { RevisionTracker } from './revision-tracker.js'
import type { ReadLease } from './read-lease/read-lease.js'
import { methods } from './protocol/methods.js'

/** etcd drops a progress request while the watch is catching up, so it is repeated. */
const progressRetryMs = 250
/** etcd serves a watch that starts in the past from a loop that runs every 100 ms. */
const catchUpMs = 200

/**
 * Why a watch stream ended: etcd compacted its history up to a revision, or an error occurred. `canceled`: etcd
 * rejected the watch.
 */
type StreamEnd = { readonly compacted: number } | { readonly error: unknown; readonly canceled?: true }

/** Changes received together, complete up to `revision`. */
interface ReceivedChanges {
  readonly changes: readonly StoreChange[]
  readonly revision: number
  /** After a reload, all entries and their revisions. */
  readonly reloaded?: { readonly entries: readonly StoreEntry[]; readonly byKey: Map<string, number> }
}

/** Returns the revision of each key's last change. */
export async function modifiedRevisions({ entries }: Snapshot): Promise<Map<string, number>> {
  const byKey = new Map<string, number>()
  await runInSlices(visiting(entries, ({ key, modified }) => byKey.set(key, modified)))
  return byKey
}

/**
 * An ordered, gapless feed of the changes under the store's key prefix in etcd. Uses one etcd watch and resumes it
 * after a failure. If the history was compacted, reloads and emits the difference, for which it tracks every key's
 * revision.
 */
export class WatchFeed {
  /** Delivers the published changes to the store's watchers. */
  readonly hub: WatchHub
  /** The revision that watchers have seen. */
  readonly published: RevisionTracker
  /**
   * The revision received from etcd. The changes between `published` and this are withheld until the server that holds
   * the read lease, and so serves linearizable reads from memory, has them too.
   */
  readonly received: RevisionTracker
  readonly #client: EtcdClient
  readonly #keys: Keyspace
  #modifiedRevisionByKey: Map<string, number>
  /** Milliseconds of silence before a progress request. After twice as long, the watch is restarted. */
  readonly #silenceTimeoutMs: number
  readonly #format: FormatGuard
  readonly #readLease: ReadLease | undefined
  #stream: EtcdStream<WatchRequest> | undefined
  #endStream: ((ended: StreamEnd) => void) | undefined
  #lastResponseAt = 0
  #startedAt = 0
  #fragments: WatchResponse['events'][] = []
  #withheld: ReceivedChanges[] = []
  #isWatchLost = false
  #progressWaiters: ((revision: number) => void)[] = []

  constructor(
    client: EtcdClient,
    keys: Keyspace,
    loaded: { readonly revision: Revision; readonly byKey: Map<string, number> },
    options: {
      readonly history?: HistoryLimits | undefined
      readonly silenceTimeoutMs: number
      readonly format: FormatGuard
      /** Decides when watchers may see a change. Without it, they see every change immediately. */
      readonly readLease?: ReadLease | undefined
    },
  ) {
    this.#client = client
    this.#keys = keys
    this.#silenceTimeoutMs = options.silenceTimeoutMs
    this.#format = options.format
    this.#readLease = options.readLease
    this.published = new RevisionTracker(loaded.revision)
    this.received = new RevisionTracker(loaded.revision)
    this.hub = new WatchHub(
      loaded.revision,
      async (after, at) => (await load(client, keys, { after, at })).entries,
      options.history,
    )
    this.#modifiedRevisionByKey = loaded.byKey
    void this.#run()
  }

  /** Milliseconds for which changes may still be late because the watch has just started. */
  get catchUpRemainingMs(): number {
    return Math.max(0, this.#startedAt + catchUpMs - this.#client.clock.monotonic())
  }

  /** Whether the feed has seen a put or delete of the key after a revision. */
  changedAfter(key: string, after: number): boolean {
    const modified = this.#modifiedRevisionByKey.get(key)
    return modified === undefined ? (this.hub.deletedAt(key) ?? 0) > after : modified > after
  }

  /** Restarts a watch that may be stuck. */
  restart(): void {
    this.#endStream?.({ error: new Error('it fell behind') })
  }

  /**
   * Requests the watch's current revision from etcd without writing. The result may be ahead of changes that are still
   * in flight.
   */
  requestProgress(): Promise<number> {
    return new Promise(resolve => {
      this.#progressWaiters.push(resolve)
      const request = (): void => {
        if (this.#client.closed || !this.#progressWaiters.includes(resolve)) return
        this.#stream?.write({ progressRequest: {} })
        this.#client.clock.after(progressRetryMs, request)
      }
      request()
    })
  }

  close(): void {
    this.#endStream?.({ error: undefined })
    this.published.close()
    this.received.close()
    this.hub.close()
  }

  async #run(): Promise<void> {
    const backoff = new AttemptBackoff()
    while (!this.#client.closed) {
      const endpoint = this.#client.channel.endpoint
      const before = this.received.revision
      const ended = await this.#watch()
      if (this.#client.closed) return
      try {
        if ('compacted' in ended) await this.#reload(ended.compacted)
        else {
          this.#reportLoss(ended.error)
          if (isEndpointError(ended.error)) this.#client.channel.failOver(endpoint)
          // For an outdated token, etcd 3.4 cancels a watch with "permission denied". A read renews the token.
          if (ended.canceled)
            await this.#client.call(methods.range, { key: this.#keys.internalKey('barrier'), countOnly: true })
        }
      } catch (error) {
        this.#reportLoss(error)
      }
      if (this.received.revision > before) backoff.reset()
      await this.#client.pause(backoff.next())
    }
  }

  /** Watches from the last received revision until the stream ends. */
  async #watch(): Promise<StreamEnd> {
    const ended = new Promise<StreamEnd>(resolve => {
      this.#endStream = resolve
    })
    this.#fragments = []
    this.#startedAt = this.#lastResponseAt = this.#client.clock.monotonic()
    try {
      const stream = await this.#client.channel.stream(
        methods.watch,
        {
          data: response => {
            this.#onResponse(response)
          },
          end: error => {
            this.#endStream?.({ error: error ?? new Error('etcd closed it') })
          },
        },
        { timeout: this.#silenceTimeoutMs },
      )
      this.#stream = stream
      stream.write({
        createRequest: {
          ...this.#keys.all,
          // Not the next revision: if that was compacted, etcd before 3.4.36 accepts the watch and omits its deletes.
          // etcd also ignores progress requests of a watch that starts in the future (since 3.5.22).
          startRevision: this.received.revision,
          progressNotify: true,
          fragment: true,
        },
      })
      const watchdog = this.#startWatchdog(stream)
      const result = await ended
      watchdog.cancel()
      stream.close()
      return result
    } catch (error) {
      return { error }
    } finally {
      this.#stream = undefined
      this.#endStream = undefined
    }
  }

  #startWatchdog(stream: EtcdStream<WatchRequest>): { cancel(): void } {
    let timer = this.#client.clock.after(this.#silenceTimeoutMs / 2, () => {
      checkSilence()
    })
    const checkSilence = (): void => {
      const silentMs = this.#client.clock.monotonic() - this.#lastResponseAt
      if (silentMs >= 2 * this.#silenceTimeoutMs) {
        this.#endStream?.({ error: new Error(`no response for ${silentMs} ms`) })
        return
      }
      if (silentMs >= this.#silenceTimeoutMs) stream.write({ progressRequest: {} })
      timer = this.#client.clock.after(this.#silenceTimeoutMs / 2, checkSilence)
    }
    return {
      cancel: () => {
        timer.cancel()
      },
    }
  }

  #onResponse(response: WatchResponse): void {
    this.#lastResponseAt = this.#client.clock.monotonic()
    this.#client.observeTerm(response.header.raftTerm)
    if (response.canceled) {
      this.#endStream?.(
        response.compactRevision > 0
          ? { compacted: response.compactRevision }
          : { error: new Error(response.cancelReason), canceled: true },
      )
      return
    }
    if (response.watchId < 0) {
      for (const resolve of this.#progressWaiters.splice(0)) resolve(response.header.revision)
      return
    }
    if (this.#isWatchLost) {
      this.#isWatchLost = false
      this.#client.report({ kind: 'watch-resumed', message: 'resumed watching the store for changes' })
    }
    if (response.created) return
    if (response.fragment) {
      this.#fragments.push(response.events)
      return
    }
    const events =
      this.#fragments.length === 0 ? response.events : [...this.#fragments.splice(0), response.events].flat()
    const last = events.at(-1)
    // A response without events is a progress notification: the watch has delivered everything up to this revision.
    if (last === undefined) this.#receive({ changes: [], revision: response.header.revision })
    else
      this.#receive({
        changes: events.map(event => this.#toChange(event)).filter(change => change !== undefined),
        revision: last.kv.modRevision,
      })
  }

  #toChange({ type, kv }: WatchResponse['events'][number]): StoreChange | undefined {
    // Every stream starts by repeating the last revision that was received.
    if (kv.modRevision <= this.received.revision) return undefined
    const key = this.#keys.userKey(kv.key)
    if (key === undefined) {
      if (type !== eventType.delete) this.#format.observe(kv.key, kv.value)
      if (this.#readLease?.isRecordKey(kv.key) === true)
        this.#readLease.observe(type === eventType.delete ? undefined : kv.value, kv.modRevision)
      return undefined
    }
    return type === eventType.delete
      ? { kind: 'delete', key, revision: revision(kv.modRevision) }
      : { kind: 'put', entry: this.#keys.entry(key, kv) }
  }

  /** Records that there are no more changes up to a revision. */
  advance(revision: number): void {
    this.#receive({ changes: [], revision })
  }

  /** Queues received changes and publishes those that watchers may see. */
  #receive(received: ReceivedChanges): void {
    this.received.advance(received.revision)
    this.#withheld.push(received)
    this.publishWithheld()
  }

  /** Publishes withheld changes that have become visible. Entries without changes wait only for those before them. */
  publishWithheld(): void {
    for (let next = this.#withheld[0]; next !== undefined; next = this.#withheld[0]) {
      if (next.changes.length > 0 && this.#readLease?.allows(next.revision) === false) {
        this.#readLease.notifyWhenAllowed(next.revision)
        return
      }
      this.#withheld.shift()
      this.#publish(next)
    }
  }

  #publish({ changes, revision: published, reloaded }: ReceivedChanges): void {
    if (reloaded !== undefined) this.#modifiedRevisionByKey = reloaded.byKey
    else
      for (const change of changes) {
        if (change.kind === 'put') this.#modifiedRevisionByKey.set(change.entry.key, change.entry.modified)
        else this.#modifiedRevisionByKey.delete(change.key)
      }
    const last = changes.at(-1)
    if (last !== undefined)
      this.hub.publish({ revision: changeRevision(last), changes, ...(reloaded && { entries: reloaded.entries }) })
    this.published.advance(published)
    this.#readLease?.announceRevision(this.published.revision)
  }

  /** Catches up from the current state by emitting the keys written or deleted in the meantime. */
  async #reload(compacted: number): Promise<void> {
    this.#client.report({
      kind: 'watch-compacted',
      message: `etcd compacted its history to revision ${compacted} before it was read; reloading`,
    })
    const snapshot = await load(this.#client, this.#keys)
    await this.#format.ensure()
    await this.#readLease?.loadRecord()
    // The reloaded snapshot includes the withheld changes.
    this.#withheld = []
    const byKey = await modifiedRevisions(snapshot)
    const changes: StoreChange[] = []
    await runInSlices(
      visiting(snapshot.entries, entry => {
        if (entry.modified > (this.#modifiedRevisionByKey.get(entry.key) ?? 0)) changes.push({ kind: 'put', entry })
      }),
    )
    changes.sort((a, b) => changeRevision(a) - changeRevision(b))
    await runInSlices(
      visiting(this.#modifiedRevisionByKey.keys(), key => {
        if (!byKey.has(key)) changes.push({ kind: 'delete', key, revision: snapshot.revision })
      }),
    )
    this.#receive({ changes, revision: snapshot.revision, reloaded: { entries: snapshot.entries, byKey } })
  }

  #reportLoss(error: unknown): void {
    if (this.#isWatchLost) return
    this.#isWatchLost = true
    this.#client.report({
      kind: 'watch-lost',
      message: `lost the watch on the store; retrying: ${detailsOf(error)}`,
    })
  }
}
