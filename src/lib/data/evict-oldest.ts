/** Evicts the oldest entries of a map or set until at most `max` remain. */
export function evictOldest<Key>(entries: Pick<Set<Key>, 'size' | 'keys' | 'delete'>, max: number): void {
  for (const key of entries.keys()) {
    if (entries.size <= max) return
    entries.delete(key)
  }
}
