import { deferred, type Deferred } from '../lib/async/deferred.js'
import type { Condition, StoreWrite } from '../store/index.js'
import { inRange, type KeyRange } from './keys.js'

/** An in-flight write that dependent writes can wait for. */
class Ticket {
  /** The plan, until its keys are recorded or the write finishes. */
  unrecorded: PlanKeys | undefined
  /** Created on demand, since most writes have no waiters. */
  #done: Deferred<void> | undefined

  constructor(plan: PlanKeys) {
    this.unrecorded = plan
  }

  /** Must be called before {@link finish}. */
  finished(): Promise<void> {
    return (this.#done ??= deferred()).promise
  }

  finish(): void {
    this.unrecorded = undefined
    this.#done?.resolve()
  }
}

interface Slot {
  writer: Ticket | undefined
  /** The last write that puts this key. Deletions do not violate a `quiet` condition. */
  putter: Ticket | undefined
  /** Created on demand, since most keys have no conditions. */
  readers: Set<Ticket> | undefined
}

interface TrackedRange {
  readonly range: KeyRange
  readonly tickets: Set<Ticket>
}

interface PlanKeys {
  readonly when: readonly Condition[]
  readonly then: readonly (
    | Pick<Extract<StoreWrite, { key: string }>, 'kind' | 'key'>
    | Extract<StoreWrite, { kind: 'delete-range' }>
  )[]
}

export interface CommitPosition {
  /** Resolves when all writes that this one depends on have finished. Undefined if there are none. */
  readonly ready: Promise<unknown> | undefined
  /** Call once, when the write has finished or is abandoned. */
  leave(): void
}

/**
 * Serializes dependent writes within a process. A write waits, in arrival order, if it has a condition on a key that an
 * in-flight write changes, or changes a key that one has a condition on. It is then planned again, so concurrent
 * writers of one key succeed in turn instead of failing each other's conditions. Writes that only share conditions, or
 * only overwrite each other, run concurrently. Across processes, the store's conditions detect conflicts.
 */
export class CommitOrder {
  readonly #slots = new Map<string, Slot>()
  /** Ranges with a `quiet` condition, and ranges being deleted, by in-flight writes. */
  readonly #quiet = new Map<string, TrackedRange>()
  readonly #deletedRanges = new Map<string, TrackedRange>()
  /**
   * Recent writes in arrival order. Their keys are recorded only when a write arrives that may depend on them, which
   * never happens with a single writer or without conditions.
   */
  #latest: Ticket[] = []
  /** The number of in-flight writes, and their total number of conditions. */
  #writes = 0
  #conditions = 0

  enter(plan: PlanKeys): CommitPosition {
    this.#conditions += plan.when.length
    const ready = this.#writes > 0 && this.#conditions > 0 ? this.#dependenciesOf(plan) : undefined
    const ticket = new Ticket(plan)
    this.#writes++
    this.#latest.push(ticket)
    return {
      ready,
      leave: () => {
        this.#leave(plan, ticket)
      },
    }
  }

  #dependenciesOf(plan: PlanKeys): CommitPosition['ready'] {
    for (const ticket of this.#latest.splice(0)) this.#record(ticket)
    const before = new Set<Ticket>()
    for (const condition of plan.when) this.#beforeReading(condition, before)
    for (const write of plan.then) this.#beforeWriting(write, before)
    return before.size === 0 ? undefined : Promise.all([...before].map(other => other.finished()))
  }

  #record(ticket: Ticket): void {
    const plan = ticket.unrecorded
    if (plan === undefined) return
    ticket.unrecorded = undefined
    for (const condition of plan.when) {
      if (condition.test === 'range-unmodified') trackRange(this.#quiet, condition).tickets.add(ticket)
      else (this.#slot(condition.key).readers ??= new Set()).add(ticket)
    }
    for (const write of plan.then) {
      if (write.kind === 'delete-range') {
        trackRange(this.#deletedRanges, write).tickets.add(ticket)
        continue
      }
      const slot = this.#slot(write.key)
      slot.writer = ticket
      if (write.kind === 'put') slot.putter = ticket
    }
  }

  #beforeReading(condition: Condition, before: Set<Ticket>): void {
    if (condition.test === 'range-unmodified') {
      for (const [key, { putter }] of this.#slots)
        if (putter !== undefined && inRange(condition, key)) before.add(putter)
      return
    }
    const writer = this.#slots.get(condition.key)?.writer
    if (writer !== undefined) before.add(writer)
    collect(this.#deletedRanges, condition.key, before)
  }

  #beforeWriting(write: PlanKeys['then'][number], before: Set<Ticket>): void {
    if (write.kind === 'delete-range') {
      for (const [key, { readers }] of this.#slots)
        if (readers !== undefined && inRange(write, key)) for (const reader of readers) before.add(reader)
      return
    }
    const readers = this.#slots.get(write.key)?.readers
    if (readers !== undefined) for (const reader of readers) before.add(reader)
    if (write.kind === 'put') collect(this.#quiet, write.key, before)
  }

  #slot(key: string): Slot {
    let slot = this.#slots.get(key)
    if (slot === undefined) this.#slots.set(key, (slot = { writer: undefined, putter: undefined, readers: undefined }))
    return slot
  }

  #leave(plan: PlanKeys, ticket: Ticket): void {
    this.#writes--
    this.#conditions -= plan.when.length
    if (ticket.unrecorded === undefined) this.#erase(plan, ticket)
    ticket.finish()
    if (this.#latest.length > 2 * this.#writes) this.#latest = this.#latest.filter(one => one.unrecorded !== undefined)
  }

  #erase({ when, then }: PlanKeys, ticket: Ticket): void {
    for (const condition of when) {
      if (condition.test === 'range-unmodified') untrackRange(this.#quiet, condition, ticket)
      else this.#leaveSlot(condition.key, ticket)
    }
    for (const write of then) {
      if (write.kind === 'delete-range') untrackRange(this.#deletedRanges, write, ticket)
      else this.#leaveSlot(write.key, ticket)
    }
  }

  #leaveSlot(key: string, ticket: Ticket): void {
    const slot = this.#slots.get(key)
    if (slot === undefined) return
    slot.readers?.delete(ticket)
    if (slot.writer === ticket) slot.writer = undefined
    if (slot.putter === ticket) slot.putter = undefined
    const isRead = slot.readers !== undefined && slot.readers.size > 0
    if (slot.writer === undefined && slot.putter === undefined && !isRead) this.#slots.delete(key)
  }
}

const nameOf = ({ from, to }: KeyRange): string => `${from}\n${to}`

function trackRange(spans: Map<string, TrackedRange>, { from, to }: KeyRange): TrackedRange {
  const name = nameOf({ from, to })
  let found = spans.get(name)
  if (found === undefined) spans.set(name, (found = { range: { from, to }, tickets: new Set() }))
  return found
}

function untrackRange(spans: Map<string, TrackedRange>, range: KeyRange, ticket: Ticket): void {
  const found = spans.get(nameOf(range))
  found?.tickets.delete(ticket)
  if (found?.tickets.size === 0) spans.delete(nameOf(range))
}

function collect(spans: ReadonlyMap<string, TrackedRange>, key: string, into: Set<Ticket>): void {
  for (const { range, tickets } of spans.values())
    if (inRange(range, key)) for (const ticket of tickets) into.add(ticket)
}
