import { maxAbsenceMs } from '../../model/catalog/health.js'
import { sameData } from '../../lib/data/plain-data.js'
import { revision, type Revision, type StoreChange } from '../../store/index.js'
import { Bucket, Index } from '../bucket.js'
import { memberKey } from '../keys.js'
import { decodeMember } from '../members/member-codec.js'
import type { Absence, MemberRecord, MemberStatus } from '../members/types.js'
import { pair } from '../order.js'
import type { Topic, Topics, TouchedTopics } from '../topics.js'
import { RowStore } from './row-store.js'
import { changedKey, type Table } from './table.js'

export interface MemberReads {
  /** Sorted by name. Includes failed and left members. */
  all(): readonly MemberRecord[]
  /** Sorted by name. */
  servers(): readonly MemberRecord[]
  /** Equal to `all().length`, without the cost of sorting. */
  readonly count: number
  countOf(state: MemberStatus): number
  /** Looks up a member by node ID. */
  get(id: string): MemberRecord | undefined
  /** Returns the member with this name, and previous holders of the name that have not been reaped yet. */
  named(name: string): readonly MemberRecord[]
  /**
   * Returns the names, in lower case, under which a member was added, changed or removed after a revision. Undefined if
   * that is too long ago.
   */
  namesChangedAfter(since: number): readonly string[] | undefined
  /**
   * Returns how much longer a member's absence is excused, in milliseconds; negative once it is over, and -Infinity
   * without one. It counts from when this server first saw the absence, since its times come from another clock.
   */
  absenceLeftMs(id: string): number
  readonly topics: {
    all(): Topic
  }
}

/** How many changed names are retained. */
const maxChanges = 1024

/** Members, indexed by node ID and name. */
export class MemberTable implements Table<MemberReads>, MemberReads {
  readonly prefix = 'member'
  readonly reads: MemberReads = this
  readonly topics: MemberReads['topics'] = { all: () => this.#registry.table('members') }
  readonly #rows = new RowStore<MemberRecord>(decodeMember, ({ info }) => pair(info.name.toLowerCase(), info.id))
  readonly #servers = new Bucket<MemberRecord>()
  readonly #byName = new Index<MemberRecord>()
  readonly #counts: Record<MemberStatus, number> = { alive: 0, leaving: 0, left: 0, failed: 0 }
  /** When each name last changed, in the order of the changes. Complete after `#forgottenAt`. */
  readonly #changedAt = new Map<string, Revision>()
  #forgottenAt = revision(1)
  /** The monotonic time at which each current absence ends, by store key. */
  readonly #absenceEnds = new Map<string, number>()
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
  countOf(state: MemberStatus): number {
    return this.#counts[state]
  }
  get(id: string): MemberRecord | undefined {
    return this.#rows.get(memberKey(id))
  }
  named(name: string): readonly MemberRecord[] {
    return this.#byName.values(name.toLowerCase())
  }
  namesChangedAfter(since: number): readonly string[] | undefined {
    if (since < this.#forgottenAt || since < this.#registry.floor) return undefined
    return [...this.#changedAt].flatMap(([name, at]) => (at > since ? name : []))
  }
  absenceLeftMs(id: string): number {
    return (this.#absenceEnds.get(memberKey(id)) ?? -Infinity) - this.#registry.clock.monotonic()
  }

  apply(change: StoreChange, touched: TouchedTopics): void {
    this.#rows.apply(change, replaced => {
      const { before, after } = replaced
      this.#servers.replace({ before, after: after?.value.info.server === true ? after : undefined })
      this.#byName.replace(replaced, ({ info }) => info.name.toLowerCase())
      if (before !== undefined) this.#record(before.value, -1, touched.at)
      if (after !== undefined) this.#record(after.value, 1, touched.at)
      if (!sameData(before?.value.absence, after?.value.absence))
        this.#startAbsence(changedKey(change), after?.value.absence)
      touched.add(this.#registry.tables, 'members')
    })
  }

  takeOver(previous: MemberTable): void {
    for (const [key, end] of previous.#absenceEnds)
      if (sameData(previous.#rows.get(key)?.absence, this.#rows.get(key)?.absence)) this.#absenceEnds.set(key, end)
  }

  #startAbsence(key: string, absence: Absence | undefined): void {
    this.#absenceEnds.delete(key)
    if (absence === undefined) return
    const durationMs = absence.reason === 'restarting' ? absence.until - absence.since : maxAbsenceMs
    this.#absenceEnds.set(key, this.#registry.clock.monotonic() + durationMs)
  }

  #record({ info, state }: MemberRecord, count: 1 | -1, at: Revision): void {
    this.#counts[state] += count
    const name = info.name.toLowerCase()
    this.#changedAt.delete(name)
    this.#changedAt.set(name, at)
    for (const [oldest, changedAt] of this.#changedAt) {
      if (this.#changedAt.size <= maxChanges) return
      this.#changedAt.delete(oldest)
      if (changedAt > this.#forgottenAt) this.#forgottenAt = changedAt
    }
  }
}
