/** How many previous items may be gone in a row. After a longer gap, the remaining results are computed again. */
const maxGap = 16

/** The items and the results of an earlier `map`. */
export interface Mapped<Item, Result> {
  readonly items: readonly Item[]
  readonly results: readonly Result[]
}

/**
 * Like `items.map(compute)`, but reuses the results of the items that `previous` has in the same order. It compares
 * only references, which among thousands of objects is several times faster than reading one field of each.
 */
export function mapReusing<Item, Result>(
  items: readonly Item[],
  previous: Mapped<Item, Result>,
  compute: (item: Item) => Result,
): Result[] {
  // Most items keep their position, and copying the array is faster than assigning each result.
  const results = previous.results.slice(0, items.length)
  const known = previous.items
  let next = 0
  for (let i = 0; i < items.length; i++) {
    const item = items[i] as Item
    const at = next < known.length && known[next] === item ? next : indexNear(known, item, next)
    if (at !== i) results[i] = at < 0 ? compute(item) : (previous.results[at] as Result)
    if (at >= 0) next = at + 1
  }
  return results
}

function indexNear<Item>(items: readonly Item[], item: Item, from: number): number {
  const at = items.slice(from, from + maxGap).indexOf(item)
  return at < 0 ? at : from + at
}

/** The last call for each function. */
export type ListMemo = WeakMap<object, Mapped<unknown, unknown> & { readonly argument: unknown }>

/**
 * An immutable list of immutable items. With a memo, it calls a function only for the items that the last call with
 * that function did not have. The functions must therefore be pure, and a new closure gains nothing.
 */
export class MemoList<Item> {
  readonly items: readonly Item[]
  readonly #memo: ListMemo | undefined

  constructor(items: readonly Item[], memo?: ListMemo) {
    this.items = items
    this.#memo = memo
  }

  map<Result>(compute: (item: Item) => Result): MemoList<Result>
  map<Result, Argument>(compute: (item: Item, argument: Argument) => Result, argument: Argument): MemoList<Result>
  map<Result>(compute: (item: Item, argument: unknown) => Result, argument?: unknown): MemoList<Result> {
    const { items } = this
    const last = this.#memo?.get(compute)
    const previous = last !== undefined && last.argument === argument ? last : { items: [], results: [] }
    const results = mapReusing(items, previous as Mapped<Item, Result>, item => compute(item, argument))
    this.#memo?.set(compute, { items, results, argument })
    return new MemoList(results, this.#memo)
  }

  filter(matches: (item: Item) => boolean): readonly Item[] {
    const results = this.map(matches).items
    const found: Item[] = []
    for (let at = results.indexOf(true); at >= 0; at = results.indexOf(true, at + 1)) found.push(this.items[at] as Item)
    return found
  }
}
