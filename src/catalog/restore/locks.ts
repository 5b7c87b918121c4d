// A program relies on its lock while a snapshot is restored, so a restore never moves a lock to another session.

import { milliseconds, type Duration } from '../../lib/time/duration.js'
import { defaultLockDelay } from '../../model/catalog/lock-delay.js'
import { semaphoreFlags } from '../../model/catalog/semaphore.js'
import type { Condition, Revision, Transaction } from '../../store/index.js'
import type { CatalogCommand, CatalogReads } from '../api.js'
import { drafted } from '../commands/draft.js'
import { maxLockDelay } from '../commands/invalidate-session.js'
import { noValue } from '../fields.js'
import { allLocks, kvKey, lockDelayKey, lockKey, nodeSessionKey, sessionKey, tableOf } from '../keys.js'
import { assertKv, decodeKv } from '../kv/kv-codec.js'
import { decodeLock, encodeLock } from '../kv/lock-codec.js'
import { decodeSession } from '../sessions/session-codec.js'
import type { Entries } from './entries.js'

/** The key that lists the holders of a semaphore. It is next to the keys that the contenders lock. */
const holdersKey = (name: string): string => `${name.slice(0, name.lastIndexOf('/') + 1)}.lock`
const nameOf = ({ key }: { readonly key: string }): string => key.slice(key.indexOf('/') + 1)
const holderIn = (entries: Entries, name: string): string => entries.row(lockKey(name), decodeLock)?.session ?? ''
const lockIndexIn = (entries: Entries, name: string): number => entries.row(lockKey(name), decodeLock)?.lockIndex ?? 0
const isSemaphore = (entries: Entries, name: string): boolean =>
  entries.row(kvKey(name), entry => decodeKv(assertKv(entry)))?.flags === semaphoreFlags

/**
 * Changes `saved` so that each live session holds the locks that it holds now, and no session gets a key during its
 * lock delay. The sessions that the restore drops must have ended already.
 * @param knowsHolders whether the live state descends from the snapshot, so that a session that it lacks has ended
 */
export function retainLocks(saved: Entries, live: Entries, knowsHolders: boolean): void {
  for (const { id, node } of live.rows('session', decodeSession))
    if (!saved.has(sessionKey(id))) saved.copy(live, sessionKey(id), nodeSessionKey(node, id))

  const held = live
    .ofTable('lock')
    .map(nameOf)
    .filter(name => holderIn(live, name) !== '')
  for (const name of held) {
    // The value of a locked key usually describes its holder.
    if (holderIn(saved, name) !== holderIn(live, name)) saved.copy(live, kvKey(name), lockKey(name))
    else if (lockIndexIn(saved, name) < lockIndexIn(live, name)) saved.copy(live, lockKey(name))
  }
  for (const name of [...held, ...live.ofTable('lock-delay').map(nameOf)]) {
    if (isSemaphore(live, holdersKey(name))) saved.copy(live, kvKey(holdersKey(name)))
    if (isSemaphore(saved, name)) saved.copy(live, kvKey(name), lockKey(name))
  }
  for (const name of saved.ofTable('lock').map(nameOf)) {
    const lock = saved.row(lockKey(name), decodeLock)
    if (lock === undefined || lock.session === holderIn(live, name)) continue
    const isLive = live.has(sessionKey(lock.session))
    const hasEnded = knowsHolders && !isLive
    if (hasEnded && saved.row(sessionKey(lock.session), decodeSession)?.behavior === 'delete') {
      saved.delete(kvKey(name))
      saved.delete(lockKey(name))
    } else if (hasEnded || isLive || live.has(lockDelayKey(name)))
      saved.put(lockKey(name), encodeLock({ ...lock, session: '' }))
  }
}

/** The holders of a lost cluster stop within their lock delay. Those that are newer than the snapshot are unknown. */
export function delayForUnknownHolders(saved: Entries): Duration {
  const longest = saved.rows('session', decodeSession).reduce((max, { lockDelay }) => Math.max(max, lockDelay), 0)
  return milliseconds(Math.min(Math.max(longest, defaultLockDelay), maxLockDelay))
}

/** Keeps every lock that is free now from being acquired for `delay`. */
export const delayAllLocks = (delay: Duration): CatalogCommand<void> =>
  drafted(draft => {
    draft.put(lockDelayKey(allLocks), noValue, { ttl: delay })
  })

/**
 * Returns a step of a restore without the writes to locks and semaphores that programs have used since the plan was
 * made. The step's conditions fail if a program uses another of them before the commit.
 */
export function withoutChangedLocks(
  { kv, locks, lockDelays }: Pick<CatalogReads, 'kv' | 'locks' | 'lockDelays'>,
  step: Transaction,
  plannedAt: Revision,
): Transaction {
  const when = new Map<string, Condition>()
  // Unlike a test for absence, this also holds for an unreadable entry, which the restore must repair.
  const requireUnchanged = (key: string, modified = 0): boolean => {
    if (modified <= plannedAt) when.set(key, { test: 'range-unmodified', from: key, to: `${key}\0`, since: plannedAt })
    return modified <= plannedAt
  }
  const then = step.then.filter(write => {
    if (write.kind === 'delete-range') return true
    const table = tableOf(write.key)
    const name = nameOf(write)
    if (table === 'kv' && name === holdersKey(name)) return requireUnchanged(write.key, kv.get(name)?.modified)
    if (table === 'lock' && write.kind === 'put' && !requireUnchanged(lockDelayKey(name), lockDelays.get(name)))
      return false
    return (table !== 'kv' && table !== 'lock') || requireUnchanged(lockKey(name), locks.get(name)?.modified)
  })
  return { when: [...when.values()], then }
}
