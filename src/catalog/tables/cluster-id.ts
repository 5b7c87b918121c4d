import type { StoreChange } from '../../store/index.js'
import { clusterIdKey } from '../keys.js'
import { RowStore } from './row-store.js'
import type { Table } from './table.js'

/** The UUID that distinguishes this cluster from others, also from those with the same datacenter name. */
export interface ClusterIdReads {
  /** Returns undefined until a server has created it. */
  get(): string | undefined
  /** The revision at which it was written. A lower one may be from a store that a restored snapshot has replaced. */
  readonly since: number
}

export class ClusterIdTable implements Table<ClusterIdReads>, ClusterIdReads {
  readonly prefix = 'cluster-id'
  readonly reads: ClusterIdReads = this
  since = 0
  readonly #rows = new RowStore<string>(
    ({ value }) => Buffer.from(value).toString(),
    () => '',
  )

  get(): string | undefined {
    return this.#rows.get(clusterIdKey)
  }

  apply(change: StoreChange): void {
    this.#rows.apply(change, () => undefined)
    if (change.kind === 'put') this.since = change.entry.modified
  }
}
