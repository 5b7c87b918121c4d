import { decodeLeaseMark } from '../members/member-codec.js'
import type { LeaseMarker } from '../members/types.js'
import type { Topics, TouchedTopics } from '../topics.js'
import type { Replaced } from '../bucket.js'
import { RowTable } from './row-table.js'

/** Markers that exist until their leases end. `Name` is empty for a singleton. */
export class LeaseMarkTable<Name extends readonly string[]> extends RowTable<LeaseMarker> {
  override readonly topics = {
    all: () => this.tableTopic(),
    /** Advances when the lease of a member or of the leader ends. */
    ends: () => this.registry.table('lease-ends'),
  }
  readonly #keyOf: (...name: Name) => string

  /** @param keyOf returns the store key of a marker */
  constructor(registry: Topics, prefix: string, keyOf: (...name: Name) => string) {
    super(registry, { prefix, decode: decodeLeaseMark })
    this.#keyOf = keyOf
  }

  get(...name: Name): LeaseMarker | undefined {
    return this.withKey(this.#keyOf(...name))
  }

  protected override onReplaced(replaced: Replaced<LeaseMarker>, touched: TouchedTopics): void {
    super.onReplaced(replaced, touched)
    if (replaced.before !== undefined && replaced.after === undefined) touched.add(this.registry.tables, 'lease-ends')
  }
}
