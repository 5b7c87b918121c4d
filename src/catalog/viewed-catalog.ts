import type { Clock } from '../common/clock.js'
import type { EndSignal } from '../common/end-signal.js'
import { revision, type Change, type Entry, type Revision } from '../store/index.js'
import { CatalogState } from './state.js'
import type { Topic } from './topics.js'

/** An entry as a view shows it: its store key, its value as it is stored, and its revisions. */
export type ExactRow = readonly [key: string, value: string, created: number, modified: number]

/** Of absent things a view knows one or two. */
const tombstones = 16

/**
 * The part of another catalog that one view shows, to be read like a whole one. All its topics stand at the index of
 * the view, so what reads say is what the catalog it comes from would say at that index.
 */
export class ViewedCatalog extends CatalogState {
  /** Whether what it is a view of has entries that it leaves out, since its readers may not see them. */
  isFiltered = false
  /** Whether the server ended the view because its token lost the permission. */
  isRevoked = false
  readonly #rows = new Map<string, ExactRow>()
  #index = 0
  /** Another one with each set of revisions that has nothing to do with those before. */
  #epoch = 0
  #waiting = 0
  #wasUsed = true
  #retired = false

  constructor(clock: Clock) {
    super(clock, () => undefined, tombstones)
  }

  /** How many entries it shows. */
  get rows(): number {
    return this.#rows.size
  }

  /** Shows these rows and no others from now on. */
  showAll(index: number, rows: readonly ExactRow[]): void {
    const next = new Map(rows.map(row => [row[0], row]))
    this.#show(
      index,
      rows.filter(row => !isSame(this.#rows.get(row[0]), row)),
      [...this.#rows.keys()].filter(key => !next.has(key)),
    )
  }

  /** Shows other rows in the place of those with the same keys, and some no more. */
  showChange(index: number, put: readonly ExactRow[], remove: readonly string[]): void {
    this.#show(
      index,
      put,
      remove.filter(key => this.#rows.has(key)),
    )
  }

  /** What an answer was built from: it has changed as soon as the topic moves, or the view is kept up no more. */
  source(topic: Topic): { readonly index: number } {
    const epoch = this.#epoch
    // Arrow functions keep `this`, which a getter of an object literal has not.
    const now = (): number => {
      this.#wasUsed = true
      return this.#retired || this.#epoch !== epoch ? -1 : topic.index
    }
    return {
      get index() {
        return now()
      },
    }
  }

  /** Whether it was read since this was asked last, or somebody waits for a change of it. */
  takeUse(): boolean {
    const used = this.#wasUsed || this.#waiting > 0
    this.#wasUsed = false
    return used
  }

  /** It is kept up no more: ends all waits, and no answer that was built from it is right any longer. */
  retire(): void {
    this.#retired = true
    this.release()
  }

  override async wait(topic: Topic, after: Revision, ms: number, signal?: EndSignal): Promise<boolean> {
    this.#waiting++
    try {
      return await super.wait(topic, after, ms, signal)
    } finally {
      this.#waiting--
      this.#wasUsed = true
    }
  }

  #show(index: number, put: readonly ExactRow[], remove: readonly string[]): void {
    const at = revision(index)
    for (const row of put) this.#rows.set(row[0], row)
    for (const key of remove) this.#rows.delete(key)
    if (!this.loaded) {
      this.#index = index
      this.load({ revision: at, entries: put.map(entryOf) })
      return
    }
    if (put.length + remove.length === 0 && index <= this.#index) return
    const changes: Change[] = [
      ...put.map(row => ({ kind: 'put', entry: entryOf(row) }) as const),
      ...remove.map(key => ({ kind: 'delete', key, revision: at }) as const),
    ]
    // An older index with other rows: the store was replaced, and the indexes of before mean nothing any more.
    const isReplaced = index < this.#index
    if (isReplaced) this.#epoch++
    this.#index = index
    this.apply({ revision: at, changes })
    if (isReplaced) this.moveBackTo(at)
    else this.moveAllTo(at)
  }
}

const entryOf = ([key, value, created, modified]: ExactRow): Entry => ({
  key,
  value: Buffer.from(value),
  created: revision(created),
  modified: revision(modified),
})

const isSame = (one: ExactRow | undefined, other: ExactRow): boolean =>
  one?.[1] === other[1] && one[2] === other[2] && one[3] === other[3]
