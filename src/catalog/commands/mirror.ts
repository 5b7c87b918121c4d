import { serfHealthCheckId } from '../../model/catalog/health.js'
import { sameData } from '../../lib/data/plain-data.js'
import type { CatalogReads, CatalogCommand } from '../api.js'
import { bytes } from '../fields.js'
import { kvKey, mirrorKey } from '../keys.js'
import { encodeKv } from '../kv/kv-codec.js'
import type { KvData } from '../kv/types.js'
import type { MirrorData } from '../tables/mirror.js'
import { drafted } from './draft.js'
import { sameContent } from './kv/kv-write.js'
import { syncNode, type SyncProgress, type SyncRequest } from './sync-node.js'

/**
 * Sets what is mirrored, and retains the exclusions of a running mirror. A concurrent lock acquisition on any server
 * either commits first or is rejected.
 */
export const startMirror = ({ address, prefixes, excluded }: MirrorData): CatalogCommand<true> =>
  drafted((draft, state) => {
    const existing = state.mirror.get()
    if (existing?.address === address && sameData(existing.prefixes, prefixes)) return true as const
    draft.replace(mirrorKey, existing?.modified, bytes({ address, prefixes, excluded: existing?.excluded ?? excluded }))
    return true as const
  })

/** Changes the excluded prefixes of a running mirror. */
export const setMirrorExclusions = (change: (excluded: readonly string[]) => readonly string[]): CatalogCommand<true> =>
  drafted((draft, state) => {
    const existing = state.mirror.get()
    if (existing === undefined) return true as const
    const { modified, ...data } = existing
    draft.replace(mirrorKey, modified, bytes({ ...data, excluded: change(data.excluded) }))
    return true as const
  })

/** Whether a node belongs to this cluster: it has an agent here or was registered here. */
export const isLocalNode = (state: CatalogReads, name: string): boolean => {
  if (state.members.named(name).some(member => member.state !== 'left')) return true
  const existing = state.nodes.find(name)
  return existing?.node.toLowerCase() === name.toLowerCase() && existing.origin === undefined
}

/** Updates a mirrored node like {@link syncNode}. Leaves nodes that belong to this cluster unchanged. */
export const mirrorNode =
  (request: SyncRequest): CatalogCommand<SyncProgress> =>
  state =>
    isLocalNode(state, request.node.node)
      ? { when: [], then: [], result: { writes: 0, complete: true, denials: [] } }
      : syncNode(request)(state)

/** Copies keys and deletes mirrored keys that were removed at the source. Returns the number of writes. */
export const mirrorKeys = ({
  put,
  remove,
}: {
  readonly put: readonly KvData[]
  readonly remove: readonly string[]
}): CatalogCommand<number> =>
  drafted((draft, state) => {
    // A prefix may be excluded concurrently.
    draft.requireUnchanged(mirrorKey, state.mirror.get()?.modified)
    for (const data of put.filter(({ key }) => state.mirror.covers(key))) {
      const existing = state.kv.get(data.key)
      if (existing !== undefined && sameContent(existing, data) && state.kv.isMirrored(data.key)) continue
      draft.put(kvKey(data.key), encodeKv(data, true))
    }
    for (const key of remove) if (state.kv.isMirrored(key) && state.mirror.covers(key)) draft.delete(kvKey(key))
    return draft.size
  })

/** Converts mirrored keys to ordinary keys of this cluster, keeping their values. */
export const adoptKeys = (keys: readonly string[]): CatalogCommand<true> =>
  drafted((draft, state) => {
    for (const key of keys) {
      const existing = state.kv.get(key)
      if (existing === undefined || !state.kv.isMirrored(key)) continue
      draft.replace(kvKey(key), existing.modified, encodeKv(existing))
    }
    return true as const
  })

/**
 * Releases a mirrored node when mirroring stops or the node is gone at the source. Deletes it if it is gone or has an
 * agent; otherwise keeps it as if it had been registered here.
 */
export const releaseNode = (node: string, isGone = false): CatalogCommand<boolean> =>
  drafted(draft => {
    const existing = draft.nodeNamed(node)
    if (existing?.origin === undefined) return false
    const { origin: _origin, created: _created, modified: _modified, ...data } = existing
    if (isGone || draft.state.checks.get(existing.node, serfHealthCheckId) !== undefined) draft.deleteNode(existing)
    else draft.putNode(data)
    return true
  })

/** Stops mirroring, which allows writes and locks on the mirrored prefixes. */
export const stopMirror: CatalogCommand<true> = drafted((draft, state) => {
  if (state.mirror.get() !== undefined) draft.delete(mirrorKey)
  return true as const
})
