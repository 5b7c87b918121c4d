import { runInSlices, visiting } from '../../../lib/async/in-slices.js'
import { changeRevision, WatchHub, type EntriesAfter, type HistoryLimits } from '../../watch-hub.js'
import { revision, type Revision, type Snapshot, type StoreChange, type StoreEntry } from '../../store.js'
import type { WatchBatch } from './etcd-watch.js'
import type { FormatGuard } from './format.js'
import { loadWithBacklog, type LoadDeps } from './load/load.js'
import { eventType, type WatchEvent } from './protocol/etcd-messages.js'
import { RevisionTracker } from './revision-tracker.js'
import type { ReadLease } from './read-lease/read-lease.js'

/** Milliseconds before a failed reload is repeated. */
const reloadRetryMs = 100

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
 * An ordered, gapless feed of the changes under the store's key prefix in etcd. If the watch has missed events, reloads
 * and emits the difference, for which it tracks every key's revision.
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
  readonly #deps: LoadDeps
  #modifiedRevisionByKey: Map<string, number>
  readonly #format: FormatGuard
  readonly #readLease: ReadLease | undefined
  #withheld: ReceivedChanges[] = []
  /** Set during a reload, for the batches that must wait for it. */
  #backlog: WatchBatch[] | undefined

  constructor(
    deps: LoadDeps,
    loaded: { readonly revision: Revision; readonly byKey: Map<string, number> },
    options: {
      readonly history?: HistoryLimits | undefined
      readonly entriesAfter: EntriesAfter
      readonly format: FormatGuard
      /** Decides when watchers may see a change. Without it, they see every change immediately. */
      readonly readLease?: ReadLease | undefined
    },
  ) {
    this.#deps = deps
    this.#format = options.format
    this.#readLease = options.readLease
    this.published = new RevisionTracker(loaded.revision)
    this.received = new RevisionTracker(loaded.revision)
    this.hub = new WatchHub(loaded.revision, options.entriesAfter, options.history)
    this.#modifiedRevisionByKey = loaded.byKey
  }

  /** While it is true, a working watch does not advance `received`. */
  get isReloading(): boolean {
    return this.#backlog !== undefined
  }

  /** Whether the feed has seen a put or delete of the key after a revision. */
  changedAfter(key: string, after: number): boolean {
    const modified = this.#modifiedRevisionByKey.get(key)
    return modified === undefined ? (this.hub.deletedAt(key) ?? 0) > after : modified > after
  }

  /** Accepts the next batch of the watch. */
  onBatch(batch: WatchBatch): void {
    if (this.#backlog !== undefined) this.#backlog.push(batch)
    else if (batch.after > this.received.revision) void this.#catchUp([batch])
    else {
      const changes = batch.events.map(event => this.#toChange(event)).filter(change => change !== undefined)
      this.#receive({ changes, revision: batch.revision })
    }
  }

  close(): void {
    this.published.close()
    this.received.close()
    this.hub.close()
  }

  #toChange({ type, kv }: WatchEvent): StoreChange | undefined {
    // Every stream starts by repeating the last revision that was received.
    if (kv.modRevision <= this.received.revision) return undefined
    const key = this.#deps.keys.userKey(kv.key)
    if (key === undefined) {
      if (type !== eventType.delete) this.#format.observe(kv.key, kv.value)
      if (this.#readLease?.isRecordKey(kv.key) === true)
        this.#readLease.observe(type === eventType.delete ? undefined : kv.value, kv.modRevision)
      return undefined
    }
    return type === eventType.delete
      ? { kind: 'delete', key, revision: revision(kv.modRevision) }
      : { kind: 'put', entry: this.#deps.keys.entry(key, kv) }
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

  async #catchUp(backlog: WatchBatch[]): Promise<void> {
    const { client, watch } = this.#deps
    this.#backlog = backlog
    while (!client.closed) {
      try {
        await this.#reload(backlog)
        break
      } catch (error) {
        if (!client.closed) watch.reportLoss(error)
        await client.pause(reloadRetryMs)
      }
    }
    if (client.closed) return
    this.#backlog = undefined
    for (const batch of backlog) this.onBatch(batch)
  }

  /** Catches up from the current state by emitting the keys written or deleted in the meantime. */
  async #reload(backlog: WatchBatch[]): Promise<void> {
    const snapshot = await loadWithBacklog(this.#deps, backlog)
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
}
