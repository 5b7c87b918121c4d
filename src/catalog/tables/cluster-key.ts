import type { StoreChange } from '../../store/index.js'
import { clusterKeyKey } from '../keys.js'
import { RowStore } from './row-store.js'
import type { Table } from './table.js'

/** The shared secret that the servers of a cluster use to authenticate each other. */
export interface ClusterKeyReads {
  /** Returns undefined before the secret is created. Never log or expose it. */
  get(): string | undefined
}

/** Only servers can read this secret from the catalog. Snapshots exclude it. */
export class ClusterKeyTable implements Table<ClusterKeyReads>, ClusterKeyReads {
  readonly prefix = 'cluster-key'
  readonly reads: ClusterKeyReads = this
  readonly #rows = new RowStore<string>(
    ({ value }) => Buffer.from(value).toString(),
    () => '',
  )

  get(): string | undefined {
    return this.#rows.get(clusterKeyKey)
  }

  apply(change: StoreChange): void {
    this.#rows.apply(change, () => undefined)
  }
}
