import { aborted } from '../request/aborted.js'
import { hasTimeLeft, nextSlice, sliceSize } from '../../lib/async/in-slices.js'
import { Meter, compileFilter, filterTooCostly } from '../../lib/filter/index.js'
import { selectors } from './selectors.js'
import type { ResponseContent } from '../response/body-serializer.js'
import { itemBytes, type QueueMemory } from '../response/work-queue.js'
import type { RequestQuery } from '../request/query.js'

export type FilterItemType = keyof typeof selectors

/**
 * CPU time limit for one evaluation in microseconds, regardless of catalog size. About 1,000 times a typical
 * evaluation.
 */
const maxCpuMicros = 1_000_000

/** The runtime for filters: the memory for those that wait, and the CPU time used in microseconds. */
export interface FilterWork {
  readonly memory: QueueMemory
  readonly cpuTime: () => number
}

/** Returns a runtime with this process's CPU time. */
export const createFilterWork = (memory: QueueMemory): FilterWork => ({
  memory,
  // CPU time excludes the load from other processes.
  cpuTime: () => {
    const { user, system } = process.cpuUsage()
    return user + system
  },
})

/** Applies `?filter=` to items of one type. */
export class ItemFilter {
  readonly #matches: (view: unknown) => boolean
  readonly #meter = new Meter()
  readonly #work: FilterWork

  /** @throws MusterError FILTER_INVALID */
  constructor(expression: string, view: FilterItemType, work: FilterWork) {
    this.#matches = compileFilter(expression, selectors[view], this.#meter)
    this.#work = work
  }

  /**
   * Returns the matching items in order. Evaluation is time-sliced, so the list must not change meanwhile; the catalog
   * replaces its lists instead of mutating them.
   * @param isClientWaiting whether a client is still waiting; if not, rejects with HTTP_ABORTED
   * @throws MusterError FILTER_TOO_COSTLY, HTTP_BUSY (503)
   */
  async apply<Item>(
    items: readonly Item[],
    view: (item: Item) => object,
    isClientWaiting: () => boolean,
  ): Promise<readonly Item[]> {
    const { memory, cpuTime } = this.#work
    const matching: Item[] = []
    const release = memory.reserve('filters', items.length > sliceSize ? items.length * itemBytes.reference : 0)
    try {
      // New filters have a group of their own, so that a short one does not wait for all the long ones.
      if (!hasTimeLeft()) await nextSlice('new filters')
      for (let at = 0, spent = 0; at < items.length;) {
        if (at > 0) await nextSlice('long filters')
        if (!isClientWaiting()) throw aborted('no client is waiting for the response')
        const before = cpuTime()
        do {
          const item = items[at++] as Item
          this.#meter.nextItem()
          if (this.#matches(view(item))) matching.push(item)
        } while (at < items.length && hasTimeLeft())
        spent += cpuTime() - before
        if (spent > maxCpuMicros) throw filterTooCostly()
      }
    } finally {
      release()
    }
    return matching
  }
}

/**
 * Returns the request's filter, or undefined if it has none.
 * @throws MusterError FILTER_INVALID
 */
export function itemFilter(query: RequestQuery, view: FilterItemType, work: FilterWork): ItemFilter | undefined {
  const expression = query.first('filter')
  return expression === '' ? undefined : new ItemFilter(expression, view, work)
}

/** Calls `build` with the items that match the filter; synchronously if there is no filter. */
export function buildFiltered<Item>(
  filter: ItemFilter | undefined,
  items: readonly Item[],
  view: (item: Item) => object,
  isClientWaiting: () => boolean,
  build: (matching: readonly Item[]) => ResponseContent,
): ResponseContent | Promise<ResponseContent> {
  return filter === undefined ? build(items) : filter.apply(items, view, isClientWaiting).then(build)
}
