import { MusterError } from '../../../lib/errors.js'
import { noValue } from '../../fields.js'
import { allLocks, kvKey, lockDelayKey, lockKey, mirrorKey, sessionGuardKey, sessionKey } from '../../keys.js'
import { encodeKv } from '../../kv/kv-codec.js'
import { encodeLock } from '../../kv/lock-codec.js'
import { assertKeyNotMirrored } from '../../mirrored.js'
import type { KvData, LockData } from '../../kv/types.js'
import { uuidError } from '../../uuid-error.js'
import type { Session } from '../../sessions/types.js'
import { assertNotDeclared } from '../declared/origin.js'
import type { KeyDraft } from './key-draft.js'
import { sameContent } from './kv-write.js'

export type LockOutcome = 'taken' | 'held by another' | 'delayed'

/**
 * Writes an entry and locks it for a session. If the session already holds the lock, only writes. Requires that the
 * session still exists at commit.
 * @throws MusterError KV_SESSION if the session is missing or invalid
 */
export function acquireKv(draft: KeyDraft, data: KvData, sessionId: string): LockOutcome {
  const { key } = data
  assertKeyNotMirrored(draft.state, key)
  assertNotDeclared(draft, 'key', key)
  // Another server may start mirroring the key concurrently.
  draft.requireUnchanged(mirrorKey, draft.state.mirror.get()?.modified)
  if (draft.state.lockDelays.has(key)) return 'delayed'
  const session = requireSession(draft, sessionId)
  draft.requireUnchanged(lockDelayKey(key), undefined)
  draft.requireUnchanged(sessionKey(session.id), session.modified)
  const lock = draft.state.locks.get(key)
  if (lock !== undefined && lock.session !== '' && lock.session !== session.id) return 'held by another'
  draft.requireUnchanged(lockKey(key), lock?.modified)
  if (lock?.session === session.id) {
    const existing = draft.state.kv.get(key)
    if (existing === undefined || !sameContent(existing, data)) draft.put(kvKey(key), encodeKv(data))
    return 'taken'
  }
  // A lock that was released after the restore has no unknown holder.
  const restoredAt = draft.state.lockDelays.get(allLocks)
  if (restoredAt !== undefined && (lock?.modified ?? 0) <= restoredAt) return 'delayed'
  draft.put(kvKey(key), encodeKv(data))
  draft.put(lockKey(key), encodeLock({ session: session.id, lockIndex: (lock?.lockIndex ?? 0) + 1 }))
  draft.put(sessionGuardKey(session.id, key), noValue)
  return 'taken'
}

/**
 * Writes an entry and releases its lock. Returns false if the session does not hold it.
 * @throws MusterError KV_SESSION if no session is given
 */
export function releaseKv(draft: KeyDraft, data: KvData, sessionId: string): boolean {
  if (sessionId === '') throw missingSession()
  const lock = draft.state.locks.get(data.key)
  if (lock?.session !== sessionId.toLowerCase()) {
    // Only a holder, which an older server may have let in, can write a declared key.
    assertNotDeclared(draft, 'key', data.key)
    return false
  }
  draft.requireUnchanged(lockKey(data.key), lock.modified)
  draft.put(kvKey(data.key), encodeKv(data))
  releaseLock(draft, data.key, lock.lockIndex)
  return true
}

/** Copies an entry's lock from another catalog. The lock is left unheld if its session does not exist here. */
export function copyLock(draft: KeyDraft, key: string, { session: id, lockIndex }: LockData): void {
  const session = draft.state.sessions.get(id)
  draft.requireUnchanged(lockKey(key), draft.state.locks.get(key)?.modified)
  draft.put(lockKey(key), encodeLock({ session: session?.id ?? '', lockIndex }))
  if (session === undefined) return
  draft.requireUnchanged(sessionKey(session.id), session.modified)
  draft.put(sessionGuardKey(session.id, key), noValue)
}

/** Releases the lock and preserves its LockIndex. */
export function releaseLock(draft: KeyDraft, key: string, lockIndex: number): void {
  if (lockIndex === 0) draft.delete(lockKey(key))
  else draft.put(lockKey(key), encodeLock({ session: '', lockIndex }))
}

function requireSession(draft: KeyDraft, id: string): Session {
  if (id === '') throw missingSession()
  const problem = uuidError(id)
  if (problem !== undefined) throw rejection(`failed session lookup: ${problem}`)
  const session = draft.state.sessions.get(id)
  if (session === undefined) throw rejection(`invalid session ${JSON.stringify(id)}`)
  return session
}

const rejection = (message: string): MusterError => new MusterError('KV_SESSION', message)
const missingSession = (): MusterError => rejection('missing session')
