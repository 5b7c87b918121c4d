import type { StoreChange, StoreEntry } from '../../store/index.js'
import { clusterIdKey } from '../keys.js'
import type { Topics, TouchedTopics } from '../topics.js'
import { SingleRow } from './single-row.js'

export const decodeText = ({ value }: StoreEntry): string => Buffer.from(value).toString()

/** The UUID that distinguishes this cluster from others, also from those with the same datacenter name. */
export class ClusterIdTable extends SingleRow<string> {
  /** The revision at which it was written. A lower one may be from a store that a restored snapshot has replaced. */
  since = 0

  constructor(registry: Topics) {
    super(registry, clusterIdKey, decodeText)
  }

  override apply(change: StoreChange, touched: TouchedTopics): void {
    super.apply(change, touched)
    if (change.kind === 'put') this.since = change.entry.modified
  }
}
