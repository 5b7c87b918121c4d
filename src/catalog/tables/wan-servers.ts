import { decodeWanServer } from '../members/member-codec.js'
import type { WanServer } from '../members/types.js'
import { pair } from '../order.js'
import type { Topics } from '../topics.js'
import { RowTable } from './row-table.js'

/** Servers of other datacenters, indexed by datacenter and node ID. */
export class WanServerTable extends RowTable<WanServer> {
  readonly #byDatacenter = this.index(({ info }) => [info.datacenter])

  constructor(registry: Topics) {
    super(registry, { prefix: 'wan', decode: decodeWanServer, order: ({ info }) => pair(info.datacenter, info.id) })
  }

  of(datacenter: string): readonly WanServer[] {
    return this.#byDatacenter.values(datacenter)
  }
}
