import type { Revision, StoreChange } from '../../store/index.js'
import type { TouchedTopics } from '../topics.js'

/**
 * The in-memory form of all store keys under `<prefix>/`, with its indexes. Changes arrive one at a time in no
 * guaranteed order within a batch (a load delivers checks before their services), so joins are computed at read time.
 */
export interface Table {
  readonly prefix: string
  /**
   * Applies one change and adds the affected topics to `touched`.
   * @throws MusterError CATALOG_UNREADABLE if the value cannot be decoded; the key is then treated as deleted
   */
  apply(change: StoreChange, touched: TouchedTopics): void
  /** Called after each batch, for topics that advance only if the batch as a whole changed their result. */
  settle?(touched: TouchedTopics): void
  /**
   * Called when this table replaces one after a load. It adopts what readers have registered with that table, and
   * notifies listeners of the differences.
   */
  takeOver?(previous: this): void
}

/** What readers see of a table: its public members, except those that only the catalog and other tables use. */
export type ReadsOf<Some> = Omit<Some, keyof Table | `touch${string}` | `by${string}Topics` | 'beforeChange'>

type Rows = ReadonlyMap<string, { readonly modified: Revision }>

/** Yields the keys that were added, modified or deleted. */
export function* changedKeys(before: Rows, after: Rows): Iterable<string> {
  for (const key of before.keys()) if (!after.has(key)) yield key
  for (const [key, { modified }] of after) if (before.get(key)?.modified !== modified) yield key
}

export const changedKey = (change: StoreChange): string => (change.kind === 'put' ? change.entry.key : change.key)
