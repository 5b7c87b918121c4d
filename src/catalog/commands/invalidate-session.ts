import { milliseconds } from '../../lib/time/duration.js'
import { noValue } from '../fields.js'
import {
  lockDelayKey,
  kvKey,
  lockKey,
  nodeSessionKey,
  sessionGuardKeys,
  sessionGuardsRange,
  sessionKey,
} from '../keys.js'
import { encodeKv } from '../kv/kv-codec.js'
import type { Session } from '../sessions/types.js'
import type { KeyDraft } from './kv/key-draft.js'
import { releaseLock } from './kv/kv-lock.js'
import { removeSessionQueries } from './queries/query-removal.js'

/** Upper limit on the lock delay, regardless of what the session requested. */
export const maxLockDelay = milliseconds(60_000)

/** Releases or deletes the keys that a session holds, and blocks their acquisition for its lock delay. */
function releaseSessionLocks(draft: KeyDraft, { id, behavior, lockDelay }: Session): void {
  const delay = lockDelay < maxLockDelay ? lockDelay : maxLockDelay
  for (const key of draft.state.locks.heldBy(id)) {
    const entry = draft.state.kv.get(key)
    const lock = draft.state.locks.get(key)
    if (entry === undefined || lock === undefined) continue
    draft.requireUnchanged(lockKey(key), lock.modified)
    if (behavior === 'delete') {
      draft.delete(kvKey(key))
      draft.delete(lockKey(key))
    } else {
      draft.replace(kvKey(key), entry.modified, encodeKv(entry))
      releaseLock(draft, key, lock.lockIndex)
    }
    if (delay > 0) draft.put(lockDelayKey(key), noValue, { ttl: delay })
  }
  draft.requireNoWrites(sessionGuardsRange(id))
  for (const guard of sessionGuardKeys(id)) if (draft.state.guards.get(guard) !== undefined) draft.delete(guard)
}

/** Cleanups for everything bound to a session. They run in the same transaction as its invalidation. */
const cleanups: readonly ((draft: KeyDraft, session: Session) => void)[] = [releaseSessionLocks, removeSessionQueries]

interface SessionDraft extends KeyDraft {
  updateSessionChecks(session: Session, status: 'critical'): void
}

/** Invalidates a session and everything bound to it. */
export function invalidateSession(draft: SessionDraft, session: Session): void {
  const key = sessionKey(session.id)
  if (draft.deletes(key)) return
  draft.remove(key, session.modified)
  draft.delete(nodeSessionKey(session.node, session.id))
  for (const cleanup of cleanups) cleanup(draft, session)
  draft.updateSessionChecks(session, 'critical')
}
