import { adoptKeys, releaseNode, startMirror, stopMirror, type Catalog } from '../../catalog/index.js'
import { pause } from '../../lib/async/pause.js'
import { retryDelay } from '../../lib/async/retry-delay.js'
import type { SyncLag } from '../../lib/async/sync-lag.js'
import { pauseAfter, retryDelays } from '../pacing.js'
import { copiesBelow, inBatches } from './keys.js'
import { keysPart, nodesPart, type MirrorPart, type PartDeps, type ReadMode } from './parts.js'
import type { InvalidEntry, RoundResult } from './unlisted.js'
import { mirrorCause } from './cause.js'

export interface MirrorDeps extends PartDeps {
  /** Key prefixes to mirror; '' for all keys. */
  readonly prefixes: readonly string[]
  /** The prefixes that a new mirror omits. A mirror that has run retains its own. */
  readonly excluded: readonly string[]
  /** Called once, with the lag of each part. */
  readonly onStarted: (lags: readonly SyncLag[]) => void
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
  /** Called after each round of the nodes with the entries that are not mirrored. The list is usually empty. */
  readonly onInvalid: (entries: readonly InvalidEntry[]) => void
}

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
  if (closed.aborted) return
  const parts = [nodesPart(deps), ...prefixes.map(prefix => keysPart(deps, prefix))]
  deps.onStarted(parts.map(({ lag }) => lag))
  await Promise.all(parts.map(part => replicate(deps, part, closed)))
}

/** Stops mirroring. Removes the copies of agent nodes and retains everything else as local data. */
export async function stopMirroring(catalog: Catalog): Promise<void> {
  for (const { node, origin } of [...catalog.nodes.all()])
    if (origin !== undefined) await catalog.execute(releaseNode(node), mirrorCause)
  if (catalog.mirror.get() !== undefined) await catalog.execute(stopMirror, mirrorCause)
}

async function replicate(deps: MirrorDeps, part: MirrorPart, closed: AbortSignal): Promise<void> {
  const { clock, onCopied, onError, onHidden, onInvalid } = deps
  let mode: ReadMode = 'any'
  let failures = 0
  let wasHidden: ReadonlySet<string> = new Set()
  part.lag.changed()
  while (!closed.aborted) {
    let delayMs: number
    try {
      const copy = await part.read(mode, closed)
      const startedAt = clock.monotonic()
      part.lag.startAttempt()
      const { counts, hidden, invalid } = await copy()
      closed.throwIfAborted()
      part.lag.finishAttempt('succeeded')
      if (mode === 'any') onCopied(part.name, counts)
      if (invalid !== undefined) onInvalid(invalid)
      // A listing reflects the permissions at the time of the request, so confirm hidden objects with a second one.
      const names = hidden.map(({ name }) => name)
      const confirmed = names.filter(name => wasHidden.has(name))
      onHidden(part.name, confirmed)
      mode = confirmed.length < names.length ? 'fresh' : 'changed'
      wasHidden = new Set(names)
      failures = 0
      delayMs = pauseAfter(clock.monotonic() - startedAt)
    } catch (error) {
      if (closed.aborted) return
      part.lag.finishAttempt('failed')
      mode = 'any'
      onError(part.name, error)
      delayMs = retryDelay(retryDelays, ++failures)
    }
    await pause(clock, delayMs, closed)
  }
}
