import type { CatalogReads, Topic } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { waitAtMost } from '../../lib/async/wait-at-most.js'

export interface CatchUpDeps {
  readonly catalog: Pick<CatalogReads, 'revision'>
  /** Resolves once the catalog has all changes from before the call. Undefined if it always has. */
  readonly catchUp: (() => Promise<unknown>) | undefined
  readonly clock: Clock
}

/** A stale read must not depend on a leader, so it waits at most this long to catch up, in milliseconds. */
const maxCatchUpMs = 2000

/**
 * Returns the index above which a blocking query ends. That is the caller's, unless the catalog has not reached it even
 * after catching up. It is then from another history, such as Consul's or that before a restore, and any change counts.
 */
export function indexToWaitFor(
  { catalog, catchUp, clock }: CatchUpDeps,
  topic: Topic,
  { index, wait }: { readonly index: number; readonly wait: number },
): number | Promise<number> {
  const atArrival = topic.index
  const isReached = (): boolean => index <= Math.max(catalog.revision, topic.index)
  if (isReached()) return index
  if (catchUp === undefined) return atArrival
  const caughtUp = catchUp().catch(() => undefined)
  return waitAtMost(clock, Math.min(wait, maxCatchUpMs), caughtUp).then(() => (isReached() ? index : atArrival))
}
