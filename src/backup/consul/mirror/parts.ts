import type { Catalog } from '../../../catalog/index.js'
import type { Clock } from '../../../lib/async/clock.js'
import { firstOf } from '../../../lib/async/first-of.js'
import { SyncLag } from '../../../lib/async/sync-lag.js'
import type { ConsulCache, ConsulSnapshot } from '../cache/consul-cache.js'
import { earliestChange } from '../pacing.js'
import { keysPath, queryConsul, rowsOf, type ConsulApi } from './consul-client.js'
import { copyKeys } from './keys.js'
import { NodeMirror } from './nodes.js'
import type { RoundResult } from './unlisted.js'

export interface PartDeps {
  readonly catalog: Catalog
  readonly source: ConsulApi
  readonly cache: ConsulCache
  readonly clock: Clock
  /** Called after each round with the number of nodes in the source that this cluster has exported. */
  readonly onOwnCopies: (count: number) => void
}

/** `changed` waits for a change, `any` accepts cached data, and `fresh` sends a new request. */
export type ReadMode = 'changed' | 'any' | 'fresh'

/** Data that is mirrored independently of the rest. */
export interface MirrorPart {
  readonly name: string
  readonly lag: SyncLag
  /** Reads the data, and returns the function that copies it. */
  read(mode: ReadMode, closed: AbortSignal): Promise<() => Promise<RoundResult>>
}

export function nodesPart(deps: PartDeps): MirrorPart {
  const { cache, clock } = deps
  const [mirror, lag] = [new NodeMirror(deps), new SyncLag(clock)]
  let previous: ConsulSnapshot | undefined
  cache.onChange = changedAt => {
    lag.changed(changedAt)
  }
  const read: MirrorPart['read'] = async (mode, closed) => {
    if (mode === 'fresh') await cache.refreshAll(closed)
    if (mode === 'changed')
      await firstOf<unknown>(
        closed,
        signal => cache.read(signal, previous),
        signal => mirror.untilLocalChange(signal),
      )
    const snapshot = (previous = await cache.read(closed))
    return () => mirror.copy(snapshot, closed)
  }
  return { name: 'nodes', lag, read }
}

export function keysPart(deps: PartDeps, prefix: string): MirrorPart {
  const { source, clock } = deps
  const lag = new SyncLag(clock)
  let [index, readAt] = [0, clock.monotonic()]
  const read: MirrorPart['read'] = async (mode, closed) => {
    const waitingSince = clock.monotonic()
    const response = await queryConsul(source, `${keysPath(prefix)}?recurse`, mode === 'changed' ? index : 0, closed)
    if (response.index !== index) lag.changed(earliestChange(readAt, waitingSince, clock.monotonic()))
    readAt = clock.monotonic()
    index = response.index
    return async () => copyKeys(deps, prefix, closed, await rowsOf(response))
  }
  return { name: `keys below ${JSON.stringify(prefix)}`, lag, read }
}
