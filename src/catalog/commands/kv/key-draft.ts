import type { Duration } from '../../../lib/time/duration.js'
import type { Condition, LeaseId, Revision } from '../../../store/index.js'
import type { CatalogReads, Plan, PlannedWrite } from '../../api.js'
import type { KeyRange } from '../../keys.js'
import { WriteSet } from '../write-set.js'

type TableSubset<Table extends keyof CatalogReads, Reads extends keyof CatalogReads[Table]> = {
  readonly [Name in Table]: Pick<CatalogReads[Name], Reads>
}

/** What a draft reads: the catalog, possibly overlaid with earlier writes of the same transaction. */
export type DraftReads = Pick<CatalogReads, 'revision' | 'unreadableKeys'>
  & TableSubset<'nodes', 'find' | 'withId'>
  & TableSubset<'services', 'get' | 'ofNode' | 'spellings'>
  & TableSubset<'checks', 'get' | 'ofNode' | 'ofInstance'>
  & TableSubset<'sessions', 'get' | 'ofNode' | 'ofCheck'>
  & TableSubset<'queries', 'ofSession'>
  & TableSubset<'kv', 'get' | 'below' | 'keysBelow'>
  & TableSubset<'locks', 'get' | 'heldBy'>
  & TableSubset<'lockDelays', 'has' | 'get'>
  & TableSubset<'guards', 'get'>
  & Pick<CatalogReads, 'mirror' | 'origins' | 'digests' | 'members' | 'enrollments' | 'tokens'>

/**
 * Maximum unchanged entries that a write has conditions on, so that a registration is complete when it is acknowledged.
 * Larger syncs skip these conditions and rely on the agent's next full sync.
 */
const maxUnchangedConditions = 100

interface Expiry {
  readonly ttl?: Duration
  readonly lease?: LeaseId
}

/** Builds a transaction key by key: the writes, and the conditions that protect what the plan relied on. */
export class KeyDraft {
  readonly state: DraftReads
  protected readonly when = new Map<string, Condition>()
  protected readonly writes: WriteSet
  /** Auxiliary writes, such as guards. They are committed only along with other writes. */
  protected readonly auxiliary = new Map<string, PlannedWrite>()
  /** Conditions on entries that already have the desired value. */
  protected readonly unchanged = new Map<string, Condition>()

  constructor(state: DraftReads) {
    this.state = state
    this.writes = new WriteSet(state.revision)
  }

  get size(): number {
    return this.writes.size
  }

  /** Writes a key. With `ttl` it is deleted that long after the commit, and with `lease` when the lease ends. */
  put(key: string, value: Uint8Array, expiry: Expiry = {}): void {
    this.writes.add({ kind: 'put', key, value, ...expiry })
  }

  delete(key: string): void {
    this.writes.add({ kind: 'delete', key })
  }

  /** Writes a key, provided that it is unmodified, or absent if `modified` is undefined. */
  replace(key: string, modified: Revision | undefined, value: Uint8Array, expiry?: Expiry): void {
    this.requireUnchanged(key, modified)
    this.put(key, value, expiry)
  }

  /** Deletes a key, provided that it is unmodified. */
  remove(key: string, modified: Revision): void {
    this.requireUnchanged(key, modified)
    this.delete(key)
  }

  /** Deletes all keys in a range, including any added before the commit. `keys` lists the known ones. */
  deleteRange({ from, to }: KeyRange, keys: readonly string[]): void {
    this.writes.add({ kind: 'delete-range', from, to, keys })
  }

  deletes(key: string): boolean {
    return this.writes.deletes(key)
  }

  /** Requires that the key is unmodified, or absent if `modified` is undefined. */
  requireUnchanged(key: string, modified: Revision | undefined): void {
    this.when.set(key, modified === undefined ? { test: 'absent', key } : { test: 'unmodified', key, modified })
  }

  /** Requires that nothing is written to the range before the commit. */
  requireNoWrites({ from, to }: KeyRange): void {
    this.when.set(`quiet ${from}`, { test: 'range-unmodified', from, to, since: this.state.revision })
  }

  /** Requires that nothing was added to the range that a guard key covers. */
  requireGuardUnchanged(key: string): void {
    this.requireUnchanged(key, this.state.guards.get(key))
  }

  /** The conditions and writes so far. */
  get changes(): { readonly when: readonly Condition[]; readonly then: readonly PlannedWrite[] } {
    const unchanged =
      this.unchanged.size > maxUnchangedConditions ? [] : [...this.unchanged].filter(([key]) => !this.when.has(key))
    const when = [...this.when.values(), ...unchanged.map(([, condition]) => condition), ...this.writes.conditions]
    return { when, then: [...this.writes.list(), ...this.auxiliary.values()] }
  }

  /** Returns the plan. Without writes it has no conditions either. */
  plan<Result>(result: Result): Plan<Result> {
    if (this.writes.isEmpty) return { when: [], then: [], result }
    const { when, then } = this.changes
    return { when, then, result }
  }
}
