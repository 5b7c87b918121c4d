import { maxAbsenceMs } from '../../model/catalog/health.js'
import { sameData } from '../../lib/data/plain-data.js'
import { revision, type Revision } from '../../store/index.js'
import { Bucket, type Replaced } from '../bucket.js'
import { memberKey } from '../keys.js'
import { decodeMember } from '../members/member-codec.js'
import type { Absence, MemberRecord, MemberStatus } from '../members/types.js'
import { pair } from '../order.js'
import type { Topics, TouchedTopics } from '../topics.js'
import { RowTable } from './row-table.js'

/** How many changed names are retained. */
const maxChanges = 1024

/** Members, sorted by name and indexed by node ID. Includes failed and left members. */
export class MemberTable extends RowTable<MemberRecord> {
  readonly #servers = new Bucket<MemberRecord>()
  readonly #byName = this.index(({ info }) => [info.name.toLowerCase()])
  readonly #counts: Record<MemberStatus, number> = { alive: 0, leaving: 0, left: 0, failed: 0 }
  /** When each name last changed, in the order of the changes. Complete after `#forgottenAt`. */
  readonly #changedAt = new Map<string, Revision>()
  #forgottenAt = revision(1)
  /** The monotonic time at which each current absence ends, by store key. */
  readonly #absenceEnds = new Map<string, number>()

  constructor(registry: Topics) {
    super(registry, {
      prefix: 'member',
      topic: 'members',
      decode: decodeMember,
      order: ({ info }) => pair(info.name.toLowerCase(), info.id),
    })
  }

  /** Sorted by name. */
  servers(): readonly MemberRecord[] {
    return this.#servers.values()
  }
  countOf(state: MemberStatus): number {
    return this.#counts[state]
  }
  /** Looks up a member by node ID. */
  get(id: string): MemberRecord | undefined {
    return this.withKey(memberKey(id))
  }
  /** Returns the member with this name, and previous holders of the name that have not been reaped yet. */
  named(name: string): readonly MemberRecord[] {
    return this.#byName.values(name.toLowerCase())
  }
  /**
   * Returns the names, in lower case, under which a member was added, changed or removed after a revision. Undefined if
   * that is too long ago.
   */
  namesChangedAfter(since: number): readonly string[] | undefined {
    if (since < this.#forgottenAt || since < this.registry.floor) return undefined
    return [...this.#changedAt].flatMap(([name, at]) => (at > since ? name : []))
  }
  /**
   * Returns how much longer a member's absence is excused, in milliseconds; negative once it is over, and -Infinity
   * without one. It counts from when this server first saw the absence, since its times come from another clock.
   */
  absenceLeftMs(id: string): number {
    return (this.#absenceEnds.get(memberKey(id)) ?? -Infinity) - this.registry.clock.monotonic()
  }

  protected override onReplaced(replaced: Replaced<MemberRecord>, touched: TouchedTopics): void {
    super.onReplaced(replaced, touched)
    const { before, after } = replaced
    this.#servers.replace({ before, after: after?.value.info.server === true ? after : undefined })
    if (before !== undefined) this.#record(before.value, -1, touched.at)
    if (after !== undefined) this.#record(after.value, 1, touched.at)
    const row = after ?? before
    if (row !== undefined && !sameData(before?.value.absence, after?.value.absence))
      this.#startAbsence(row.key, after?.value.absence)
  }

  takeOver(previous: MemberTable): void {
    for (const [key, end] of previous.#absenceEnds)
      if (sameData(previous.withKey(key)?.absence, this.withKey(key)?.absence)) this.#absenceEnds.set(key, end)
  }

  #startAbsence(key: string, absence: Absence | undefined): void {
    this.#absenceEnds.delete(key)
    if (absence === undefined) return
    const durationMs = absence.reason === 'restarting' ? absence.until - absence.since : maxAbsenceMs
    this.#absenceEnds.set(key, this.registry.clock.monotonic() + durationMs)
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
