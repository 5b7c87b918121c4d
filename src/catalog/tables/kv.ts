import type { StoreChange, Revision } from '../../store/index.js'
import { CapturedEntry } from '../kv/captured-entry.js'
import { assertKv, isMirrored } from '../kv/kv-codec.js'
import { PrefixSet } from '../kv/prefix-set.js'
import { sliceSize, type Work } from '../../lib/async/in-slices.js'
import { SortedKeys } from '../../lib/data/sorted-keys.js'
import type { KvEntry } from '../kv/types.js'
import { Tombstones } from '../kv/tombstones.js'
import type { Topic, Topics, TopicFamily, TouchedTopics } from '../topics.js'
import type { LockTable } from './locks.js'
import { changedKey, changedKeys, type Table } from './table.js'

/** Mutated in place, since a replaced row and its bytes would stay in memory until a full garbage collection. */
interface StoredEntry {
  bytes: Buffer
  created: Revision
  modified: Revision
}

const tombstoneLimit = 10_000

/**
 * The KV store. Readers can wait on any prefix, so topics are created on demand and held weakly. A new topic gets the
 * index that it would have had if it had existed all along.
 */
export class KvTable implements Table {
  readonly prefix = 'kv'
  readonly topics = {
    /** Covers one key. While the entry exists, the index is its ModifyIndex. */
    one: (key: string): Topic => this.#keyTopics.find(key) ?? this.#keyTopics.get(key, this.#indexOf(key)),
    /** Covers all keys under `prefix`, including deletions. */
    below: (prefix: string): Topic => {
      const found = this.#prefixTopics.find(prefix)
      if (found !== undefined) return found
      // From now on changes below the prefix must update the new topic.
      this.#watched.add(prefix)
      return this.#prefixTopics.get(prefix, this.#indexBelow(prefix))
    },
  }
  /** Called with the name of each key that changes, while the change is being applied. */
  listeners = new Set<(key: string) => void>()
  /** Topics `kv:<key>`. */
  readonly #keyTopics: TopicFamily
  /** Topics `kv-below:<prefix>`. */
  readonly #prefixTopics: TopicFamily
  readonly #rows = new Map<string, StoredEntry>()
  readonly #order = new SortedKeys()
  readonly #tombstones: Tombstones
  #watched = new PrefixSet()
  readonly #locks: LockTable
  #hasLoaded = false

  constructor(registry: Topics, locks: LockTable, limit = tombstoneLimit) {
    this.#locks = locks
    this.#tombstones = new Tombstones(limit)
    this.#keyTopics = registry.weakFamily('kv', { indexOf: key => this.#indexOf(key) })
    this.#prefixTopics = registry.weakFamily('kv-below', {
      onCollected: prefix => {
        this.#watched.delete(prefix)
      },
    })
  }

  get(key: string): KvEntry | undefined {
    return this.#capture(key)?.decode()
  }

  /** Collects the entries under `prefix` in byte order, as they are when the work starts. Finish or close it. */
  *captureBelow(prefix: string): Work<readonly CapturedEntry[]> {
    const keys = [...this.keysBelow(prefix)]
    const overwritten = new Map<string, CapturedEntry | undefined>()
    const retain = (key: string): void => {
      if (key.startsWith(prefix) && !overwritten.has(key)) overwritten.set(key, this.#capture(key))
    }
    const entries: CapturedEntry[] = []
    this.#locks.beforeChange.add(retain)
    try {
      for (const key of keys) {
        const entry = overwritten.has(key) ? overwritten.get(key) : this.#capture(key)
        if (entry !== undefined && entries.push(entry) % sliceSize === 0) yield
      }
    } finally {
      this.#locks.beforeChange.delete(retain)
    }
    return entries
  }

  /** Yields the entries under `prefix` in byte order. Consume them before the next write. */
  *below(prefix: string): Iterable<KvEntry> {
    for (const key of this.keysBelow(prefix)) {
      const entry = this.get(key)
      if (entry !== undefined) yield entry
    }
  }

  /** Like {@link below}, but yields only keys, which is cheaper. */
  keysBelow(prefix: string): Iterable<string> {
    return this.#order.below(prefix)
  }

  /** Counts the keys under `prefix` without visiting them. */
  countBelow(prefix: string): number {
    return this.#order.countBelow(prefix)
  }

  /** Returns the keys that a session has locked, sorted. */
  heldBy(session: string): readonly string[] {
    return this.#locks.heldBy(session)
  }

  /** Whether the key exists and is mirrored from Consul. */
  isMirrored(key: string): boolean {
    const stored = this.#rows.get(key)
    return stored !== undefined && isMirrored(stored.bytes)
  }

  apply(change: StoreChange, touched: TouchedTopics): void {
    const key = changedKey(change).slice(this.prefix.length + 1)
    for (const listener of this.#locks.beforeChange) listener(key)
    try {
      if (change.kind === 'delete') this.#remove(key, change.revision)
      else this.#put(key, change)
    } finally {
      for (const listener of this.listeners) listener(key)
      if (this.#keyTopics.find(key) !== undefined) touched.add(this.#keyTopics, key)
      if (this.#watched.size > 0) for (const prefix of this.#watched.of(key)) touched.add(this.#prefixTopics, prefix)
    }
  }

  settle(touched: TouchedTopics): void {
    if (!this.#hasLoaded) this.#tombstones.setFloor(touched.at)
    this.#hasLoaded = true
  }

  takeOver(previous: KvTable): void {
    this.#watched = previous.#watched
    this.listeners = previous.listeners
    for (const listener of this.listeners) for (const key of changedKeys(previous.#rows, this.#rows)) listener(key)
  }

  #capture(key: string): CapturedEntry | undefined {
    const stored = this.#rows.get(key)
    return stored && new CapturedEntry(key, stored, this.#locks.get(key))
  }

  /** Returns the revision of a key's last change or deletion. */
  #indexOf(key: string): Revision {
    return this.#rows.get(key)?.modified ?? this.#tombstones.of(key)
  }

  /** Returns the revision of the last change or deletion under a prefix. */
  #indexBelow(prefix: string): Revision {
    let newest = this.#tombstones.below(prefix)
    // A scan of all rows takes about as long as the lookups of a tenth of them.
    let lookupsLeft = this.#rows.size / 10
    for (const key of this.#order.below(prefix)) {
      if (--lookupsLeft < 0) break
      const { modified } = this.#rows.get(key) ?? { modified: newest }
      if (modified > newest) newest = modified
    }
    if (lookupsLeft >= 0) return newest
    for (const [key, { modified }] of this.#rows) if (modified > newest && key.startsWith(prefix)) newest = modified
    return newest
  }

  #put(key: string, { entry }: Extract<StoreChange, { kind: 'put' }>): void {
    let bytes: Buffer
    try {
      bytes = assertKv(entry)
    } catch (unreadable) {
      this.#remove(key, entry.modified)
      throw unreadable
    }
    const { created, modified } = entry
    const stored = this.#rows.get(key)
    if (stored === undefined) {
      this.#order.add(key)
      this.#tombstones.forget(key)
      this.#rows.set(key, { bytes, created, modified })
      return
    }
    stored.bytes = bytes
    stored.created = created
    stored.modified = modified
  }

  #remove(key: string, at: Revision): void {
    if (this.#rows.delete(key)) this.#order.delete(key)
    this.#tombstones.add(key, at)
  }
}
