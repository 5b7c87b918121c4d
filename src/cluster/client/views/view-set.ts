import type { ViewedCatalog } from '../../../catalog/index.js'
import type { ViewId } from './view-messages.js'

/**
 * In ms: how long an idle view is retained if it has rows (`used`) or none (`empty`), and the interval of the sweep
 * that drops idle views. Both lifetimes exceed that of a cached DNS answer, which is served without using its view.
 */
export const viewLifetimeMs = { used: 600_000, empty: 120_000, sweep: 15_000 }
/** The number of views that one eviction considers. */
const maxCandidates = 64

export interface View extends ViewId {
  readonly key: string
  /** The last index received from the server; 0: none. */
  index: number
  /** The index of the rows that were read from disk. */
  readonly savedIndex?: number
  /** Where its content came from, if it has any. */
  source: 'server' | 'disk' | undefined
  /** When the last request for it was denied, in monotonic ms; -Infinity allows a retry at once. */
  deniedAt: number | undefined
  /** A token with the view's fingerprint; undefined means {@link ViewsOptions.token}. */
  token: string | undefined
  empty: boolean
  usedAt: number
  /** Holds the rows of an exact view. */
  readonly catalog?: ViewedCatalog
  readonly waiters: Set<() => void>
}

interface ViewSetDeps {
  readonly max: { readonly views: number; readonly bytes: number }
  /** Returns the size of the rows of all views in the set. */
  readonly bytes: () => number
  /** Whether the views are outdated, in which case a dropped one cannot be fetched again. */
  readonly isStale: () => boolean
  /** Must delete the view from the set. */
  readonly drop: (view: View) => void
}

/** Whether a request waits on an exact view. If the view were dropped, that request would only create it again. */
const isWatched = ({ catalog }: View): boolean => catalog?.hasReaders === true

/** The cached views of one kind by their keys, roughly from the least recently used. Decides which ones to drop. */
export class ViewSet<Member extends View> extends Map<string, Member> {
  readonly #deps: ViewSetDeps

  constructor(deps: ViewSetDeps) {
    super()
    this.#deps = deps
  }

  /** Drops views until another one fits, and returns whether it does. */
  makeRoom(): boolean {
    const { max, isStale, drop } = this.#deps
    if (this.size >= max.views) {
      const candidates = this.#candidates()
      // Drop empty views first: made-up names are looked up only once.
      const oldest =
        candidates.find(({ empty, source }) => empty && source !== undefined)
        // In an outage, prefer any empty view, because a view with content could not be fetched again.
        ?? (isStale() ? [...this.values()].find(view => view.empty && !isWatched(view)) : undefined)
        ?? candidates[0]
      if (oldest === undefined) return false
      drop(oldest)
    }
    return isStale() || this.trim()
  }

  /** Drops views other than `spared` until the rows fit, and returns whether they do. */
  trim(spared?: View): boolean {
    const { max, bytes, drop } = this.#deps
    while (bytes() > max.bytes) {
      const oldest = this.#candidates().find(view => view !== spared)
      if (oldest === undefined) return false
      drop(oldest)
    }
    return true
  }

  /** Drops the idle views, unless they are stale. */
  sweep(now: number): void {
    const { isStale, drop } = this.#deps
    for (const view of [...this.values()]) {
      if (view.catalog?.checkAndClearUsed() === true) view.usedAt = now
      const idleMs = now - view.usedAt
      if (idleMs > viewLifetimeMs[view.empty ? 'empty' : 'used'] && !isStale()) drop(view)
      else if (idleMs < viewLifetimeMs.sweep) this.#moveToEnd(view)
    }
  }

  #candidates(): readonly Member[] {
    const oldest: Member[] = []
    for (const view of this.values()) if (oldest.push(view) === maxCandidates) break
    for (const view of oldest.filter(isWatched)) this.#moveToEnd(view)
    return oldest.filter(view => !isWatched(view))
  }

  #moveToEnd(view: Member): void {
    this.delete(view.key)
    this.set(view.key, view)
  }
}
