import type { Catalog } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { firstOf } from '../../lib/async/first-of.js'
import { SyncLag } from '../../lib/async/sync-lag.js'
import type { ConsulCache, ConsulSnapshot } from '../cache/consul-cache.js'
import { earliestChange } from '../pacing.js'
import {
  blockingWaitSeconds,
  keysPath,
  queryConsul,
  rowsOf,
  shortWaitSeconds,
  type ConsulApi,
  type ConsulResponse,
} from './consul-client.js'
import { copyKeys } from './keys.js'
import { NodeMirror } from './nodes.js'
import type { RoundResult } from './unlisted.js'
import { pause } from '../../lib/async/pause.js'
import { runInSlices, visiting } from '../../lib/async/in-slices.js'
import { hours } from '../../lib/time/duration.js'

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
  const mirror = new NodeMirror(deps)
  const lag = new SyncLag(clock)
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
  const { catalog, source, clock } = deps
  const lag = new SyncLag(clock)
  let index = 0
  let readAt = clock.monotonic()
  let copies = ''
  let waitSeconds = blockingWaitSeconds
  const query = (after: number, signal: AbortSignal) =>
    queryConsul(source, `${keysPath(prefix)}?recurse`, after, signal, waitSeconds)
  const changeInConsul = async (signal: AbortSignal): Promise<ConsulResponse> => {
    const timesOutAt = clock.monotonic() + (waitSeconds - 1) * 1000
    const response = await query(index, signal)
    // A restore in Consul ends the query early with its old result, and may lower the index.
    return response.index === index && clock.monotonic() < timesOutAt ? query(0, signal) : response
  }
  const restoreHere = async (signal: AbortSignal): Promise<ConsulResponse> => {
    while (!signal.aborted) {
      const { revision } = catalog
      if ((await versionOfCopies(catalog, prefix)) !== copies) break
      await catalog.wait(catalog.kv.topics.below(prefix), revision, hours(1), signal)
      await pause(clock, 1000, signal)
    }
    signal.throwIfAborted()
    return query(0, signal)
  }
  const read: MirrorPart['read'] = async (mode, closed) => {
    const waitingSince = clock.monotonic()
    const response = await (mode === 'changed' ? firstOf(closed, changeInConsul, restoreHere) : query(0, closed))
    if (response.index !== index) lag.changed(earliestChange(readAt, waitingSince, clock.monotonic()))
    readAt = clock.monotonic()
    // A restore during this round or its pause would not end the next query early.
    waitSeconds = response.index === index ? blockingWaitSeconds : shortWaitSeconds
    index = response.index
    return async () => {
      const result = await copyKeys(deps, prefix, closed, await rowsOf(response))
      copies = await versionOfCopies(catalog, prefix)
      return result
    }
  }
  return { name: `keys below ${JSON.stringify(prefix)}`, lag, read }
}

/** Changes with the mirrored keys under a prefix, but not with the keys that this cluster has taken over. */
async function versionOfCopies({ kv, mirror }: Catalog, prefix: string): Promise<string> {
  let count = 0
  let newest = 0
  await runInSlices(
    visiting([...kv.keysBelow(prefix)], key => {
      if (!mirror.covers(key)) return
      count++
      newest = Math.max(newest, kv.get(key)?.modified ?? 0)
    }),
  )
  return `${count} ${newest}`
}
