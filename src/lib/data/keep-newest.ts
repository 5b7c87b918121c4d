/** Evicts the oldest entries of a map or set until at most `max` remain. */
export function keepNewest<Key>(kept: Pick<Set<Key>, 'size' | 'keys' | 'delete'>, max: number): void {
  for (const key of kept.keys()) {
    if (kept.size <= max) return
    kept.delete(key)
  }
}
