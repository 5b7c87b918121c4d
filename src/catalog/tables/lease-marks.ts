import type { StoreChange } from '../../store/index.js'
import { decodeLeaseMark } from '../members/member-codec.js'
import type { LeaseMarker } from '../members/types.js'
import type { Topic, Topics, TouchedTopics } from '../topics.js'
import { RowStore } from './row-store.js'
import type { Table } from './table.js'

/** Markers that exist until their leases end. `Name` is empty for a singleton. */
export interface LeaseMarkReads<Name extends readonly string[]> {
  get(...name: Name): LeaseMarker | undefined
  readonly topics: {
    /** Advances when the lease of a member or of the leader ends. */
    ends(): Topic
  }
}

/** Leased keys of one kind. A deletion advances the `lease-ends` topic. */
export class LeaseMarkTable<Name extends readonly string[]>
  implements Table<LeaseMarkReads<Name>>, LeaseMarkReads<Name>
{
  readonly prefix: string
  readonly reads: LeaseMarkReads<Name> = this
  readonly topics: LeaseMarkReads<Name>['topics'] = { ends: () => this.#registry.table('lease-ends') }
  readonly #rows = new RowStore<LeaseMarker>(decodeLeaseMark, () => '')
  readonly #registry: Topics
  readonly #keyOf: (...name: Name) => string

  /** @param keyOf returns the store key of a marker */
  constructor(registry: Topics, prefix: string, keyOf: (...name: Name) => string) {
    this.#registry = registry
    this.prefix = prefix
    this.#keyOf = keyOf
  }

  get(...name: Name): LeaseMarker | undefined {
    return this.#rows.get(this.#keyOf(...name))
  }

  apply(change: StoreChange, touched: TouchedTopics): void {
    this.#rows.apply(change, ({ before, after }) => {
      if (before !== undefined && after === undefined) touched.add(this.#registry.tables, 'lease-ends')
    })
  }
}
