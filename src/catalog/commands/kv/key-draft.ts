import type { Duration } from '../../../lib/time/duration.js'
import type { Condition, LeaseId, Revision } from '../../../store/index.js'
import type { CatalogReads, Plan, PlannedWrite } from '../../api.js'
import type { KeyRange } from '../../keys.js'
import { WriteSet } from '../write-set.js'

type Some<Table extends keyof CatalogReads, Reads extends keyof CatalogReads[Table]> = {
  readonly [Name in Table]: Pick<CatalogReads[Name], Reads>
}

/** What a draft reads: the catalog, possibly overlaid with earlier writes of the same transaction. */
export type DraftReads = Pick<CatalogReads, 'revision'>
  & Some<'nodes', 'find'>
  & Some<'services', 'get' | 'ofNode' | 'spellings'>
  & Some<'checks', 'get' | 'ofNode' | 'ofInstance'>
  & Some<'sessions', 'get' | 'ofNode' | 'ofCheck'>
  & Some<'queries', 'ofSession'>
  & Some<'kv', 'get' | 'below' | 'keysBelow'>
  & Some<'locks', 'get' | 'heldBy'>
  & Some<'lockDelays', 'has'>
  & Some<'guards', 'get'>
  & Pick<CatalogReads, 'mirror'>

/**
 * Maximum unchanged entries that a write has conditions on, so that a registration is complete when it is acknowledged.
 * Larger syncs skip these conditions and rely on the agent's next full sync.
 */
const maxReliedOn = 100

/** Builds a transaction key by key: the writes, and the conditions that protect what the plan relied on. */
export class KeyDraft {
  readonly state: DraftReads
  protected readonly when = new Map<string, Condition>()
  protected readonly writes: WriteSet
  /** Auxiliary writes, such as guards. They are committed only along with other writes. */
  protected readonly aside = new Map<string, PlannedWrite>()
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
  put(key: string, value: Uint8Array, life: { readonly ttl?: Duration; readonly lease?: LeaseId } = {}): void {
    this.writes.add({ kind: 'put', key, value, ...life })
  }

  delete(key: string): void {
    this.writes.add({ kind: 'delete', key })
  }

  /** Deletes all keys in a range, including any added before the commit. `keys` lists the known ones. */
  deleteRange({ from, to }: KeyRange, keys: readonly string[]): void {
    this.writes.add({ kind: 'delete-range', from, to, keys })
  }

  deletes(key: string): boolean {
    return this.writes.deletes(key)
  }

  /** Requires that the key is unmodified, or absent if `modified` is undefined. */
  relyOnKey(key: string, modified: Revision | undefined): void {
    this.when.set(key, modified === undefined ? { test: 'absent', key } : { test: 'unmodified', key, modified })
  }

  /** Requires that nothing is written to the range before the commit. */
  relyOnQuiet({ from, to }: KeyRange): void {
    this.when.set(`quiet ${from}`, { test: 'quiet', from, to, since: this.state.revision })
  }

  /** Requires that nothing was added to the range that a guard key covers. */
  relyOnGuard(key: string): void {
    this.relyOnKey(key, this.state.guards.get(key))
  }

  /** The conditions and writes so far. */
  get parts(): { readonly when: readonly Condition[]; readonly then: readonly PlannedWrite[] } {
    const unchanged =
      this.unchanged.size > maxReliedOn ? [] : [...this.unchanged].filter(([key]) => !this.when.has(key))
    const when = [...this.when.values(), ...unchanged.map(([, condition]) => condition), ...this.writes.conditions]
    return { when, then: [...this.writes.list(), ...this.aside.values()] }
  }

  /** Returns the plan. Without writes it has no conditions either. */
  plan<Result>(result: Result): Plan<Result> {
    if (this.writes.isEmpty) return { when: [], then: [], result }
    const { when, then } = this.parts
    return { when, then, result }
  }
}
