import type { StoreChange } from '../../store/index.js'
import { decodeLock } from '../kv/lock-codec.js'
import type { KvLock } from '../kv/types.js'
import { compareText } from '../../lib/text/text-order.js'
import { changedKey, type Table } from './table.js'

/**
 * KV locks, stored separately from values so that plain writes need no conditions and do not wait for each other. A key
 * that was never locked has no row. Every lock change also writes its KV key, so locks need no topics.
 */
export class LockTable implements Table {
  readonly prefix = 'lock'
  /** Called with the name of a key before its lock changes. The KV table also calls them before the value does. */
  readonly beforeChange = new Set<(key: string) => void>()
  readonly #locks = new Map<string, KvLock>()
  readonly #bySession = new Map<string, Set<string>>()

  /** Returns undefined if the entry was never locked. */
  get(key: string): KvLock | undefined {
    return this.#locks.get(key)
  }
  /** Returns the keys that a session has locked, sorted. */
  heldBy(session: string): readonly string[] {
    return [...(this.#bySession.get(session) ?? [])].sort(compareText)
  }

  apply(change: StoreChange): void {
    const key = changedKey(change).slice(this.prefix.length + 1)
    for (const listener of this.beforeChange) listener(key)
    this.#forget(key)
    if (change.kind === 'delete') return
    const lock = { ...decodeLock(change.entry), modified: change.entry.modified }
    this.#locks.set(key, lock)
    if (lock.session === '') return
    const held = this.#bySession.get(lock.session) ?? new Set()
    held.add(key)
    this.#bySession.set(lock.session, held)
  }

  #forget(key: string): void {
    const before = this.#locks.get(key)
    if (before === undefined) return
    this.#locks.delete(key)
    const held = this.#bySession.get(before.session)
    held?.delete(key)
    if (held?.size === 0) this.#bySession.delete(before.session)
  }
}
