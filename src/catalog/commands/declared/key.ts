import { MusterError } from '../../../lib/errors.js'
import { orphanType } from '../../../model/catalog/declared.js'
import type { CatalogCommand } from '../../api.js'
import { kvKey, lockKey } from '../../keys.js'
import { encodeKv } from '../../kv/kv-codec.js'
import type { KvData } from '../../kv/types.js'
import { assertKeyNotMirrored } from '../../mirrored.js'
import type { OriginData } from '../../tables/origins.js'
import { drafted } from '../draft.js'
import type { KeyDraft } from '../kv/key-draft.js'
import { sameContent } from '../kv/kv-write.js'
import { putOrigin } from './origin.js'

/**
 * Writes a declared key, and takes it over if it was written through the API. Returns whether the key itself changed.
 * Rejects with CATALOG_MIRRORED or KV_LOCKED.
 */
export const putDeclaredKey = (data: KvData, origin: OriginData): CatalogCommand<boolean> =>
  drafted(draft => {
    const existing = draft.state.kv.get(data.key)
    assertKeyNotMirrored(draft.state, data.key)
    requireUnlocked(draft, data.key)
    // An orphan was created by a declaration, so it is not adopted when that declaration returns.
    const stored = draft.state.origins.get('key', data.key) ?? draft.state.origins.get(orphanType('key'), data.key)
    const isUnchanged = existing !== undefined && Buffer.compare(existing.value, data.value) === 0
    const isAdopted = isUnchanged && (stored === undefined || stored.adopted === true)
    putOrigin(draft, 'key', data.key, isAdopted ? { ...origin, adopted: true } : origin)
    if (existing !== undefined && sameContent(existing, data)) return false
    draft.put(kvKey(data.key), encodeKv(data))
    return true
  })

/** Writes a key if it is absent, and leaves it to the API. Returns whether it was written. */
export const putInitialKey = (data: KvData): CatalogCommand<boolean> =>
  drafted(draft => {
    putOrigin(draft, 'key', data.key, undefined)
    if (draft.state.kv.get(data.key) !== undefined) return false
    assertKeyNotMirrored(draft.state, data.key)
    draft.replace(kvKey(data.key), undefined, encodeKv(data))
    return true
  })

/** Deletes a key if config files own it. Returns whether it did. Rejects with KV_LOCKED. */
export const deleteDeclaredKey = (key: string): CatalogCommand<boolean> =>
  drafted(draft => {
    const { origins, kv, mirror } = draft.state
    if (origins.get('key', key) === undefined) return false
    putOrigin(draft, 'key', key, undefined)
    if (kv.get(key) === undefined || mirror.covers(key)) return false
    requireUnlocked(draft, key)
    draft.delete(kvKey(key))
    draft.delete(lockKey(key))
    return true
  })

/** Leaves an adopted key to the API. Returns whether it was one. */
export const releaseDeclaredKey = (key: string): CatalogCommand<boolean> =>
  drafted(draft => {
    if (draft.state.origins.get('key', key)?.adopted !== true) return false
    putOrigin(draft, 'key', key, undefined)
    return true
  })

/** The value of a locked key belongs to the holder, which may rely on it. */
function requireUnlocked(draft: KeyDraft, key: string): void {
  const lock = draft.state.locks.get(key)
  if (lock !== undefined && lock.session !== '')
    throw new MusterError('KV_LOCKED', 'a session holds a lock on the key', {
      hint: 'release the lock or destroy the session, or declare the key with "initial": true',
    })
  draft.requireUnchanged(lockKey(key), lock?.modified)
}
