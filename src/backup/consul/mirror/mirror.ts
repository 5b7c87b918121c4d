import { adoptKeys, releaseNode, startMirror, stopMirror, type Catalog } from '../../../catalog/index.js'
import type { Clock } from '../../../lib/async/clock.js'
import { firstOf } from '../../../lib/async/first-of.js'
import { pause } from '../../../lib/async/pause.js'
import { retryDelay } from '../../../lib/async/retry-delay.js'
import { queryConsul, keysPath, nodesPath, type ConsulApi, type ConsulResponse } from './consul-client.js'
import { copiesBelow, copyKeys, inBatches } from './keys.js'
import { copyNodes } from './nodes.js'
import type { RoundResult } from './unlisted.js'
import { mirrorCause } from './cause.js'

export interface MirrorDeps {
  readonly catalog: Catalog
  readonly source: ConsulApi
  /** Key prefixes to mirror; '' for all keys. */
  readonly prefixes: readonly string[]
  /** The prefixes that a new mirror omits. A mirror that has run retains its own. */
  readonly excluded: readonly string[]
  readonly clock: Clock
  /**
   * Called after a part is first copied, and again after recovery from an error. `left` counts objects skipped because
   * they are managed locally.
   */
  readonly onCopied: (part: string, counts: RoundResult['counts']) => void
  /** Called when copying a part fails. The copy is retried. */
  readonly onError: (part: string, error: unknown) => void
  /**
   * Called after each round with the objects that exist in the source but that the token cannot read. Their copies stay
   * unchanged. The list is usually empty.
   */
  readonly onHidden: (part: string, names: readonly string[]) => void
  /** Called with newly mirrored keys that are locked locally. The source may have a second holder for those locks. */
  readonly onLocked: (keys: readonly string[]) => void
  /** Called after each round with the number of nodes in the source that this cluster has exported. */
  readonly onOwnCopies: (count: number) => void
}

/**
 * Minimum pause between rounds, in milliseconds and as a multiple of the round's duration. Without it, a large catalog
 * that changes constantly would be read constantly.
 */
const minPause = 250
const pauseFactor = 4
/** Retry delay after a failed round, in milliseconds. */
const retries = { min: 1000, max: 30_000 }

/** Maintains a read-only copy of a running Consul's catalog and keys until `closed` is aborted. */
export async function mirrorConsul(deps: MirrorDeps, closed: AbortSignal): Promise<void> {
  const { catalog, source, prefixes, onLocked } = deps
  // Take ownership of keys left by a previous mirror, so they are not deleted just because this source lacks them.
  if (catalog.mirror.get() === undefined)
    for (const copies of inBatches(copiesBelow(catalog, '')))
      await catalog.execute(adoptKeys(copies.map(({ key }) => key)), mirrorCause)
  await catalog.execute(startMirror({ address: source.address, prefixes, excluded: deps.excluded }), mirrorCause)
  const locked = prefixes
    .flatMap(prefix => [...catalog.kv.keysBelow(prefix)])
    .filter(key => (catalog.locks.get(key)?.session ?? '') !== '' && catalog.mirror.covers(key))
  if (locked.length > 0) onLocked(locked)
  await Promise.all([
    replicate(deps, 'nodes', nodesPath, body => copyNodes(deps, closed, body), closed),
    ...prefixes.map(prefix =>
      replicate(
        deps,
        `keys below ${JSON.stringify(prefix)}`,
        `${keysPath(prefix)}?recurse`,
        body => copyKeys(deps, prefix, closed, body),
        closed,
      ),
    ),
  ])
}

/** Stops mirroring. Removes the copies of agent nodes and retains everything else as local data. */
export async function stopMirroring(catalog: Catalog): Promise<void> {
  for (const { node, origin } of [...catalog.nodes.all()])
    if (origin !== undefined) await catalog.execute(releaseNode(node), mirrorCause)
  if (catalog.mirror.get() !== undefined) await catalog.execute(stopMirror, mirrorCause)
}

async function replicate(
  { source, clock, onCopied, onError, onHidden }: MirrorDeps,
  part: string,
  path: string,
  copy: (body: string | undefined) => Promise<RoundResult>,
  closed: AbortSignal,
): Promise<void> {
  let index = 0
  let failures = 0
  let isReported = false
  let isConfirming = false
  let untilOutdated: RoundResult['untilOutdated']
  while (!closed.aborted) {
    let delayMs: number
    try {
      const response = await nextResponse(source, path, index, untilOutdated, closed)
      const startedAt = clock.monotonic()
      const result = await copy(response.body)
      const { counts, hidden } = result
      untilOutdated = result.untilOutdated
      delayMs = Math.max(minPause, pauseFactor * (clock.monotonic() - startedAt))
      // A listing reflects the permissions at the time of the request, so confirm hidden objects with a second one.
      isConfirming = hidden.length > 0 && !isConfirming
      // An index that went backward means that Consul was reset; start over.
      index = response.index >= index && !isConfirming ? response.index : 0
      failures = 0
      if (!isReported) onCopied(part, counts)
      isReported = true
      if (!isConfirming)
        onHidden(
          part,
          hidden.map(({ name }) => name),
        )
    } catch (error) {
      if (closed.aborted) return
      index = 0
      isReported = false
      onError(part, error)
      delayMs = retryDelay(retries, ++failures)
    }
    await pause(clock, delayMs, closed)
  }
}

/** Waits for a change in the source, or for one here that calls for another round. */
function nextResponse(
  source: ConsulApi,
  path: string,
  index: number,
  untilOutdated: RoundResult['untilOutdated'],
  closed: AbortSignal,
): Promise<ConsulResponse> {
  if (index === 0 || untilOutdated === undefined) return queryConsul(source, path, index, closed)
  return firstOf(
    closed,
    signal => queryConsul(source, path, index, signal),
    signal => untilOutdated(signal).then(() => queryConsul(source, path, 0, signal)),
  )
}
