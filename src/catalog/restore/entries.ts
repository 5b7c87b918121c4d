import { visiting, type Work } from '../../lib/async/in-slices.js'
import type { StoreEntry } from '../../store/index.js'
import { tableOf } from '../keys.js'
import { readEntry, type SavedEntry } from '../saved-state.js'

type Decode<Value> = (entry: StoreEntry) => Value

/** The entries of a store or a snapshot, by key. Unreadable entries are treated as absent. */
export class Entries extends Map<string, SavedEntry> {
  static *of(entries: readonly SavedEntry[]): Work<Entries> {
    const result = new Entries()
    yield* visiting(entries, entry => result.set(entry.key, entry))
    return result
  }

  ofTable(table: string): readonly SavedEntry[] {
    const prefix = `${table}/`
    return [...this.values()].filter(({ key }) => key.startsWith(prefix))
  }

  rows<Value>(table: string, decode: Decode<Value>): readonly Value[] {
    return this.ofTable(table).flatMap(entry => readEntry(entry, table, decode) ?? [])
  }

  row<Value>(key: string, decode: Decode<Value>): Value | undefined {
    const entry = this.get(key)
    return entry && readEntry(entry, tableOf(key), decode)
  }

  put(key: string, value: Uint8Array): void {
    this.set(key, { key, value })
  }

  /** Gives keys the values that they have in `source`, and deletes the keys that `source` lacks. */
  copy(source: Entries, ...keys: readonly string[]): void {
    for (const key of keys) {
      const entry = source.get(key)
      if (entry === undefined) this.delete(key)
      else this.set(key, entry)
    }
  }
}
