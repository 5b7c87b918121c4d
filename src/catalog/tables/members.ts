import type { StoreChange } from '../../store/index.js'
import { Bucket, Index } from '../bucket.js'
import { memberKey } from '../keys.js'
import { decodeMember } from '../members/member-codec.js'
import type { MemberRecord } from '../members/types.js'
import { pair } from '../order.js'
import type { Topic, Topics, TouchedTopics } from '../topics.js'
import { RowStore } from './row-store.js'
import type { Table } from './table.js'

export interface MemberReads {
  /** Sorted by name. Includes failed and left members. */
  all(): readonly MemberRecord[]
  /** Sorted by name. */
  servers(): readonly MemberRecord[]
  /** Equal to `all().length`, without the cost of sorting. */
  readonly count: number
  /** Looks up a member by node ID. */
  get(id: string): MemberRecord | undefined
  /** Returns the member with this name, and previous holders of the name that have not been reaped yet. */
  named(name: string): readonly MemberRecord[]
  readonly topics: {
    all(): Topic
  }
}

/** Members, indexed by node ID and name. */
export class MemberTable implements Table<MemberReads>, MemberReads {
  readonly prefix = 'member'
  readonly reads: MemberReads = this
  readonly topics: MemberReads['topics'] = { all: () => this.#registry.table('members') }
  readonly #rows = new RowStore<MemberRecord>(decodeMember, ({ info }) => pair(info.name.toLowerCase(), info.id))
  readonly #servers = new Bucket<MemberRecord>()
  readonly #byName = new Index<MemberRecord>()
  readonly #registry: Topics

  constructor(registry: Topics) {
    this.#registry = registry
  }

  all(): readonly MemberRecord[] {
    return this.#rows.all()
  }
  servers(): readonly MemberRecord[] {
    return this.#servers.values()
  }
  get count(): number {
    return this.#rows.size
  }
  get(id: string): MemberRecord | undefined {
    return this.#rows.get(memberKey(id))
  }
  named(name: string): readonly MemberRecord[] {
    return this.#byName.values(name.toLowerCase())
  }

  apply(change: StoreChange, touched: TouchedTopics): void {
    this.#rows.apply(change, replaced => {
      const { before, after } = replaced
      this.#servers.replace({ before, after: after?.value.info.server === true ? after : undefined })
      this.#byName.replace(replaced, ({ info }) => info.name.toLowerCase())
      touched.add(this.#registry.tables, 'members')
    })
  }
}
