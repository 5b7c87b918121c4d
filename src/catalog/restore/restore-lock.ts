// One restore runs in a cluster at a time. Its server holds a leased key, and each write requires that key.

import type { Clock } from '../../lib/async/clock.js'
import { closingController } from '../../lib/async/closing-controller.js'
import { pause } from '../../lib/async/pause.js'
import { MusterError } from '../../lib/errors.js'
import { seconds, type Duration } from '../../lib/time/duration.js'
import type { Condition, LeaseId } from '../../store/index.js'
import type { CatalogCommand, CatalogReads, CatalogWrites } from '../api.js'
import { drafted } from '../commands/draft.js'
import { restoreLockKey } from '../keys.js'
import { encodeLeaseMark } from '../members/member-codec.js'
import type { IncompleteRestore } from './incomplete-restore.js'

/** How long a killed server blocks the restores of the others. */
const lockTtl = seconds(10)

export interface LockingCatalog extends CatalogReads, Pick<CatalogWrites, 'execute'> {
  lease(ttl: Duration): Promise<LeaseId>
  keepAlive(lease: LeaseId, ttl: Duration): Promise<boolean>
  revoke(lease: LeaseId, ttl: Duration): Promise<void>
}

export interface RestoreLock {
  readonly lease: LeaseId
  /**
   * Returns the condition for a write.
   * @throws MusterError RESTORE_LOCK_LOST
   */
  readonly condition: () => Condition
  readonly execute: CatalogWrites['execute']
}

export const restoreBusyError = (server?: string): MusterError =>
  new MusterError(
    'SNAPSHOT_BUSY',
    `a snapshot is being restored already${server === undefined ? '' : `, by ${server}`}`,
    {
      status: 409,
      hint: 'try again when it is done',
    },
  )

/**
 * Runs a restore under the lock. A server runs one restore at a time, so it takes over a lock that has its own name.
 * @throws MusterError SNAPSHOT_BUSY
 */
export async function withRestoreLock<Result>(
  catalog: LockingCatalog,
  clock: Clock,
  server: string,
  run: (lock: RestoreLock) => Promise<Result>,
): Promise<Result> {
  const lease = await catalog.lease(lockTtl)
  const done = closingController()
  void renew(catalog, clock, lease, done.signal)
  try {
    await catalog.execute(acquire(lease, server))
    return await run(lockOf(catalog, lease))
  } finally {
    done.abort()
    // If this fails, the lease expires.
    await catalog.revoke(lease, lockTtl).catch(() => undefined)
  }
}

/** Ignores failures, because the writes find out whether the lease has expired. */
async function renew(catalog: LockingCatalog, clock: Clock, lease: LeaseId, done: AbortSignal): Promise<void> {
  while (!done.aborted) {
    void catalog.keepAlive(lease, lockTtl).catch(() => undefined)
    await pause(clock, lockTtl / 10, done)
  }
}

const acquire = (lease: LeaseId, server: string): CatalogCommand<void> =>
  drafted((draft, state) => {
    const held = state.restoreLock.get()
    if (held !== undefined && held.holder !== server) throw restoreBusyError(held.holder)
    draft.replace(restoreLockKey, held?.modified, encodeLeaseMark({ lease, ttl: lockTtl, holder: server }), { lease })
  })

function lockOf(catalog: LockingCatalog, lease: LeaseId): RestoreLock {
  const condition = (): Condition => {
    const held = catalog.restoreLock.get()
    if (held?.lease === lease) return { test: 'unmodified', key: restoreLockKey, modified: held.modified }
    throw new MusterError(
      'RESTORE_LOCK_LOST',
      `this server was stalled or cut off for ${lockTtl / 1000} s, and lost its exclusive right to restore`,
      { hint: 'repeat the restore' },
    )
  }
  const execute: RestoreLock['execute'] = (command, cause) =>
    catalog.execute(state => {
      const plan = command(state)
      return 'rejection' in plan ? plan : { ...plan, when: [...plan.when, condition()] }
    }, cause)
  return { lease, condition, execute }
}

/**
 * Returns the record of a restore that has stopped before its end, also while another restore runs.
 * @param self this server, which knows that its restore has stopped before the lease expires
 */
export function interruptedRestore(
  { incompleteRestores, restoreLock }: Pick<CatalogReads, 'incompleteRestores' | 'restoreLock'>,
  self: { readonly name: string; readonly isRestoring: boolean },
): IncompleteRestore | undefined {
  const [record] = incompleteRestores.all()
  const held = restoreLock.get()
  const isRunning =
    held !== undefined && held.lease === record?.lease && (held.holder !== self.name || self.isRestoring)
  return isRunning ? undefined : record
}
