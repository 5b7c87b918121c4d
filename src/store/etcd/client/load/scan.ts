import { sliceSize, visiting, type Work } from '../../../../lib/async/in-slices.js'
import { SortedKeys } from '../../../../lib/data/sorted-keys.js'
import { compareText } from '../../../../lib/text/text-order.js'
import { revision, type Snapshot, type StoreEntry } from '../../../store.js'
import type { WatchBatch } from '../etcd-watch.js'
import type { Keyspace } from '../keyspace.js'
import { eventType, type RangeResponse } from '../protocol/etcd-messages.js'
import { firstPage, nextPage, type PageRequest } from './pages.js'

/**
 * The state of one load. etcd may compact a revision before all of its pages are read, so each page is read at the
 * newest revision that the watch has delivered, and the watch's events bring the earlier pages up to date.
 */
export class Scan {
  /** The revision at which to read the next page, and that of the result. */
  revision: number
  /** Undefined after the last page. */
  page: PageRequest | undefined
  readonly #keys: Keyspace
  readonly #firstPage: PageRequest
  readonly #entries: StoreEntry[] = []
  /** The last change of each key since the scan began. Undefined is a deletion. */
  readonly #changes = new Map<string, StoreEntry | undefined>()

  constructor(keys: Keyspace, revision: number, databaseBytes: number) {
    this.#keys = keys
    this.#firstPage = firstPage(keys, databaseBytes)
    this.revision = revision
    this.page = this.#firstPage
  }

  get keysRead(): number {
    return this.#entries.length
  }

  addPage(page: PageRequest, response: Omit<RangeResponse, 'header'>): void {
    for (const kv of response.kvs) {
      const key = this.#keys.userKey(kv.key)
      if (key !== undefined) this.#entries.push(this.#keys.entry(key, kv))
    }
    this.page = nextPage(this.#keys, page, response)
  }

  /** Starts over if the watch has missed events. */
  addEvents({ after, revision, events }: WatchBatch): void {
    if (after > this.revision) {
      this.#entries.length = 0
      this.#changes.clear()
      this.page = this.#firstPage
    }
    for (const { type, kv } of events) {
      const key = this.#keys.userKey(kv.key)
      if (key === undefined || kv.modRevision <= this.revision) continue
      this.#changes.set(key, type === eventType.delete ? undefined : this.#keys.entry(key, kv))
    }
    this.revision = Math.max(this.revision, revision)
  }

  /** Merges the pages and the changes. Call after the last page. */
  *snapshot(): Work<Snapshot> {
    const changedKeys = new SortedKeys()
    yield* visiting(this.#changes.keys(), key => {
      changedKeys.add(key)
    })
    const entries: StoreEntry[] = []
    let at = 0
    for (const key of changedKeys.below('')) {
      for (let read = this.#entries[at]; read && compareText(read.key, key) <= 0; read = this.#entries[++at]) {
        if (read.key !== key) entries.push(read)
        if (at % sliceSize === 0) yield
      }
      const changed = this.#changes.get(key)
      if (changed !== undefined) entries.push(changed)
      yield
    }
    return { revision: revision(this.revision), entries: entries.concat(this.#entries.slice(at)) }
  }
}
