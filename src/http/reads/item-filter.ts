import { aborted } from '../request/aborted.js'
import { sliceSize } from '../../lib/async/in-slices.js'
import { Meter, compileFilter, filterTooCostly } from '../../lib/filter/index.js'
import { selectors } from './selectors.js'
import { TimeSlicer, type SlicedWork } from './time-slicer.js'
import type { ResponseContent } from '../response/body-serializer.js'
import { itemBytes, type QueueMemory } from '../response/work-queue.js'
import type { RequestQuery } from '../request/query.js'

export type FilterItemType = keyof typeof selectors

/**
 * CPU time limit for one evaluation in microseconds, regardless of catalog size. About 1,000 times a typical
 * evaluation.
 */
const maxCpuMicros = 1_000_000

/** The runtime for filters: a shared scheduler, a clock in milliseconds, and the CPU time used in microseconds. */
export interface FilterWork {
  readonly slicer: TimeSlicer
  readonly memory: QueueMemory
  readonly now: () => number
  readonly cpuTime: () => number
}

/** Returns a runtime with a new scheduler and this process's clocks. */
export const createFilterWork = (memory: QueueMemory): FilterWork => ({
  slicer: new TimeSlicer(),
  memory,
  now: () => performance.now(),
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
    const matching: Item[] = []
    const meter = this.#meter
    const matches = this.#matches
    const { slicer, memory, now, cpuTime } = this.#work
    let at = 0
    let spent = 0
    const work: SlicedWork = {
      get done() {
        return at >= items.length
      },
      advance: limit => {
        if (!isClientWaiting()) throw aborted('no client is waiting for the response')
        let used = 0
        let startedAt = now()
        const before = cpuTime()
        for (; at < items.length && used < limit; at++) {
          meter.nextItem()
          const item = items[at] as Item
          if (matches(view(item))) matching.push(item)
          const ended = now()
          // Charge a minimum for each item, since a coarse clock may measure 0.
          used += Math.max(1, (ended - startedAt) * 1000)
          startedAt = ended
        }
        spent += cpuTime() - before
        if (spent > maxCpuMicros) throw filterTooCostly()
        return used
      },
    }
    const release = memory.reserve('filters', items.length > sliceSize ? items.length * itemBytes.reference : 0)
    await slicer.run(work).finally(release)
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
