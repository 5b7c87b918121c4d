import type { StoreChange } from '../../store/index.js'
import { Index } from '../bucket.js'
import { decodeWanServer } from '../members/member-codec.js'
import type { WanServer } from '../members/types.js'
import { pair } from '../order.js'
import type { Topic, Topics, TouchedTopics } from '../topics.js'
import { RowStore } from './row-store.js'
import type { Table } from './table.js'

export interface WanServerReads {
  all(): readonly WanServer[]
  of(datacenter: string): readonly WanServer[]
  readonly topics: {
    all(): Topic
  }
}

/** Servers of other datacenters, indexed by datacenter and node ID. */
export class WanServerTable implements Table<WanServerReads>, WanServerReads {
  readonly prefix = 'wan'
  readonly reads: WanServerReads = this
  readonly topics: WanServerReads['topics'] = { all: () => this.#registry.table('wan') }
  readonly #rows = new RowStore<WanServer>(decodeWanServer, ({ info }) => pair(info.datacenter, info.id))
  readonly #byDatacenter = new Index<WanServer>()
  readonly #registry: Topics

  constructor(registry: Topics) {
    this.#registry = registry
  }

  all(): readonly WanServer[] {
    return this.#rows.all()
  }
  of(datacenter: string): readonly WanServer[] {
    return this.#byDatacenter.values(datacenter)
  }

  apply(change: StoreChange, touched: TouchedTopics): void {
    this.#rows.apply(change, replaced => {
      this.#byDatacenter.replace(replaced, ({ info }) => info.datacenter)
      touched.add(this.#registry.tables, 'wan')
    })
  }
}
