import type { Revision } from '../../../store/index.js'
import type { PlannedWrite } from '../../api.js'
import { kvKey, lockKey, prefixRange } from '../../keys.js'
import { encodeKv } from '../../kv/kv-codec.js'
import { encodeLock } from '../../kv/lock-codec.js'
import { assertKeyNotMirrored } from '../../mirrored.js'
import type { KvData } from '../../kv/types.js'
import { assertNoneDeclaredBelow, assertNotDeclared } from '../declared/origin.js'
import type { DraftReads, KeyDraft } from './key-draft.js'

/** Whether two entries have the same flags and bytes. */
export const sameContent = (a: Pick<KvData, 'flags' | 'value'>, b: Pick<KvData, 'flags' | 'value'>): boolean =>
  a.flags === b.flags && Buffer.compare(a.value, b.value) === 0

/** Returns an unconditional write for an entry that was never locked, or no write if it is unchanged. */
export const plainPut = (state: DraftReads, data: KvData): readonly PlannedWrite[] =>
  isUnchanged(state, data) ? [] : [{ kind: 'put', key: kvKey(data.key), value: encodeKv(data) }]

/**
 * Writes an entry if it differs. As in Consul 1.10, a session keeps its lock but LockIndex is reset. An entry that was
 * never locked is written unconditionally, so concurrent writers do not conflict.
 */
export function setKv(draft: KeyDraft, data: KvData): void {
  assertKeyNotMirrored(draft.state, data.key)
  const lock = draft.state.locks.get(data.key)
  if (lock !== undefined) draft.requireUnchanged(lockKey(data.key), lock.modified)
  const lockIndex = lock?.lockIndex ?? 0
  if (lockIndex === 0 && isUnchanged(draft.state, data)) return
  assertNotDeclared(draft, 'key', data.key)
  draft.put(kvKey(data.key), encodeKv(data))
  if (lock === undefined || lockIndex === 0) return
  if (lock.session === '') draft.delete(lockKey(data.key))
  else draft.put(lockKey(data.key), encodeLock({ session: lock.session, lockIndex: 0 }))
}

/**
 * Like {@link setKv}, but only if the ModifyIndex matches (0 if the key must not exist). Returns whether it matched.
 */
export function casKv(draft: KeyDraft, data: KvData, index: number): boolean {
  // A client that retries on a mismatch would never learn that the key is read-only.
  if (!isUnchanged(draft.state, data)) assertNotDeclared(draft, 'key', data.key)
  if (!matchesIndex(draft, data.key, index)) return false
  setKv(draft, data)
  return true
}

/** Deletes an entry, even if it is locked. */
export function deleteKv(draft: KeyDraft, key: string): void {
  assertKeyNotMirrored(draft.state, key)
  assertNotDeclared(draft, 'key', key)
  if (draft.state.kv.get(key) === undefined && !draft.state.unreadableKeys.has(kvKey(key))) return
  draft.delete(kvKey(key))
  // Delete the lock key even if it does not exist, so that a concurrent acquire conflicts with this write and waits for
  // it.
  draft.delete(lockKey(key))
}

/** Deletes an entry if its ModifyIndex matches. Returns false on a mismatch, and true if the key does not exist. */
export function deleteCasKv(draft: KeyDraft, key: string, index: number): boolean {
  assertNotDeclared(draft, 'key', key)
  if (draft.state.kv.get(key) === undefined) {
    draft.requireUnchanged(kvKey(key), undefined)
    return true
  }
  if (index === 0 || !matchesIndex(draft, key, index)) return false
  deleteKv(draft, key)
  return true
}

/** Deletes all entries under a prefix, even locked ones, including any written concurrently. */
export function deleteTreeKv(draft: KeyDraft, prefix: string): void {
  assertKeyNotMirrored(draft.state, prefix, true)
  assertNoneDeclaredBelow(draft, prefix)
  const keys = [...draft.state.kv.keysBelow(prefix)]
  if (keys.length === 0) return
  draft.deleteRange(prefixRange(kvKey(prefix)), keys.map(kvKey))
  draft.deleteRange(prefixRange(lockKey(prefix)), keys.map(lockKey))
}

function isUnchanged(state: DraftReads, data: KvData): boolean {
  const existing = state.kv.get(data.key)
  return existing !== undefined && sameContent(existing, data)
}

function matchesIndex(draft: KeyDraft, key: string, index: number): boolean {
  const existing: Revision | undefined = draft.state.kv.get(key)?.modified
  if ((existing ?? 0) !== index) return false
  draft.requireUnchanged(kvKey(key), existing)
  return true
}
