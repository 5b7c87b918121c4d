import type { Snapshot, Store } from '../../../store/index.js'

/** Limits per import transaction, well below etcd's. */
const maxPerTransaction = { writes: 100, bytes: 512 * 1024 }

/**
 * Writes a snapshot into an empty store and resolves with the number of entries. It need not be atomic: no client reads
 * the store until the import completes, and an interrupted import restarts in a fresh store.
 */
export async function importSnapshot({ entries }: Snapshot, store: Store): Promise<number> {
  for (let at = 0; at < entries.length;) {
    const from = at
    let bytes = 0
    for (; at < entries.length && at - from < maxPerTransaction.writes; at++) {
      const size = (entries[at]?.key.length ?? 0) + (entries[at]?.value.length ?? 0)
      if (at > from && bytes + size > maxPerTransaction.bytes) break
      bytes += size
    }
    await store.commit({
      when: [],
      then: entries.slice(from, at).map(({ key, value }) => ({ kind: 'put', key, value })),
    })
  }
  return entries.length
}
