import { revision } from '../../src/store/index.js'
import type { ChangeBatch, Committed, Condition, StoreEntry, Transaction, StoreWrite } from '../../src/store/index.js'
import fc from '../support/fast-check.js'

/** The reference model of a store: a map and a revision counter. */
export class StoreModel {
  readonly entries = new Map<string, StoreEntry>()
  present: number

  constructor(present: number) {
    this.present = present
  }

  /** @param at the revision that the real store assigned, for engines in which transactions can share a revision */
  commit({ when, then }: Transaction, at?: number): Committed {
    const ok = when.every(condition => this.#holds(condition))
    const effective = ok ? then.flatMap(write => this.#effects(write)) : []
    const given = at ?? this.present + 1
    if (effective.length > 0) this.present = Math.max(this.present, given)
    const modified = revision(effective.length > 0 ? given : this.present)
    for (const write of effective) {
      const before = this.entries.get(write.key)
      if (before !== undefined && before.modified >= modified)
        throw new Error(`${write.key} of ${before.modified} changed at ${modified}`)
      if (write.kind === 'delete') this.entries.delete(write.key)
      else
        this.entries.set(write.key, {
          key: write.key,
          value: write.value,
          created: before?.created ?? modified,
          modified,
        })
    }
    return { ok, revision: modified }
  }

  #effects(write: StoreWrite): Exclude<StoreWrite, { kind: 'delete-range' }>[] {
    if (write.kind === 'delete-range')
      return this.#between(write.from, write.to).map(({ key }) => ({ kind: 'delete', key }))
    return write.kind === 'put' || this.entries.has(write.key) ? [write] : []
  }

  #between(from: string, to: string): StoreEntry[] {
    return [...this.entries.values()].filter(({ key }) => within(key, from, to))
  }

  #holds(condition: Condition): boolean {
    if (condition.test === 'range-unmodified')
      return this.#between(condition.from, condition.to).every(({ modified }) => modified <= condition.since)
    const entry = this.entries.get(condition.key)
    if (condition.test === 'absent') return entry === undefined
    if (condition.test === 'present') return entry !== undefined
    return entry?.modified === condition.modified
  }
}

const within = (key: string, from: string, to: string): boolean =>
  Buffer.compare(Buffer.from(key), Buffer.from(from)) >= 0
  && (to === '' || Buffer.compare(Buffer.from(key), Buffer.from(to)) < 0)

/** Replicates a store as its users do: a load, then batches. Throws when a batch is out of order. */
export class Follower {
  readonly entries = new Map<string, StoreEntry>()
  revision: number

  constructor(snapshot: { readonly revision: number; readonly entries: readonly StoreEntry[] }) {
    this.revision = snapshot.revision
    for (const entry of snapshot.entries) this.entries.set(entry.key, entry)
  }

  readonly on = (batch: ChangeBatch): void => {
    let last = this.revision
    for (const change of batch.changes) {
      const at = change.kind === 'put' ? change.entry.modified : change.revision
      if (at < last || at <= this.revision || at > batch.revision) {
        throw new Error(`change of ${at} in a batch of ${batch.revision} after ${last}, follower at ${this.revision}`)
      }
      last = at
      if (change.kind === 'put') this.entries.set(change.entry.key, change.entry)
      else this.entries.delete(change.key)
    }
    this.revision = batch.revision
  }
}

/** Returns the entries sorted by key and with base64 values, for comparison. */
export const plain = (entries: Iterable<StoreEntry>): unknown[] =>
  [...entries]
    .map(({ key, value, created, modified }) => ({
      key,
      value: Buffer.from(value).toString('base64'),
      created,
      modified,
    }))
    .sort((a, b) => Buffer.compare(Buffer.from(a.key), Buffer.from(b.key)))

type Range = readonly [from: string, to: string]

/** A generated transaction. Its conditions count `back` from the current revision, which is not known yet. */
export interface Draft {
  readonly when: readonly {
    readonly test: Condition['test']
    readonly key: string
    readonly range: Range
    readonly back: number
  }[]
  readonly then: readonly Exclude<StoreWrite, { kind: 'delete-range' }>[]
  /** A range to delete. It replaces the writes to keys inside it. */
  readonly range: Range | undefined
}

const key = fc.constantFrom('a', 'a/b', 'b', 'c/é', 'd'.repeat(2500))
const range: fc.Arbitrary<Range> = fc.constantFrom<Range>(
  ['a', 'a/c'],
  ['a/', 'a0'],
  ['b', 'c/éa'],
  ['c', ''],
  ['', ''],
  ['b', 'a'],
  ['x', 'y'],
)

export const draft: fc.Arbitrary<Draft> = fc.record({
  when: fc.array(
    fc.record({
      test: fc.constantFrom('absent', 'present', 'unmodified', 'range-unmodified'),
      key,
      range,
      back: fc.nat(4),
    }),
    { maxLength: 2 },
  ),
  then: fc.uniqueArray(
    fc.oneof(
      fc.record({ kind: fc.constant('put'), key, value: fc.uint8Array({ maxLength: 5 }) }),
      fc.record({ kind: fc.constant('delete'), key }),
    ),
    { maxLength: 3, selector: write => write.key },
  ),
  range: fc.option(range, { nil: undefined, freq: 5 }),
})

/** Converts a draft to a transaction, given the current revision. */
export const concrete = ({ when, then, range }: Draft, present: number): Transaction => ({
  when: when.map(({ test, key, range: [from, to], back }): Condition => {
    const past = revision(Math.max(1, present - back))
    if (test === 'range-unmodified') return { test, from, to, since: past }
    return test === 'unmodified' ? { test, key, modified: past } : { test, key }
  }),
  then:
    range === undefined
      ? then
      : [...then.filter(({ key }) => !within(key, ...range)), { kind: 'delete-range', from: range[0], to: range[1] }],
})
