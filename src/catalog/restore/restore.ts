import { runInSlices } from '../../lib/async/in-slices.js'
import { MusterError } from '../../lib/errors.js'
import { formatDuration, type Duration } from '../../lib/time/duration.js'
import type { Revision, Store, Transaction } from '../../store/index.js'
import type { CatalogReads, CatalogWrites } from '../api.js'
import { removeNode } from '../commands/remove-node.js'
import { destroySession } from '../commands/session.js'
import { sessionKey, tableOf } from '../keys.js'
import type { Session } from '../sessions/types.js'
import { delayAllLocks, withoutChangedLocks } from './locks.js'
import { outdatedSessions, planRestore, type RestoreInput } from './plan.js'

interface RestoreDeps {
  readonly catalog: CatalogReads & Pick<CatalogWrites, 'execute'>
  readonly store: Pick<Store, 'load' | 'skipTo'>
  /** Commits without an entry in the change log. Resolves to whether the conditions held, once the state is current. */
  readonly commit: (step: Transaction) => Promise<boolean>
}

const concurrentSessions = 64
/** Each conflict excludes a write from the next attempt, and a step has at most 100 writes. */
const maxAttempts = 101

/** See {@link CatalogWrites.restore}. */
export async function restoreSnapshot(deps: RestoreDeps, input: RestoreInput, now: number): Promise<readonly string[]> {
  const { catalog, store } = deps
  const savedSessions = new Set(input.entries.flatMap(({ key }) => (tableOf(key) === 'session' ? key : [])))
  const dropped = catalog.sessions.all().filter(({ id }) => !savedSessions.has(sessionKey(id)))
  await endSessions(deps, dropped, 'it is not in the restored snapshot')

  const { entries, revision } = await store.load()
  const { steps, dead, skipTo, lockDelay, notes } = await runInSlices(planRestore(catalog, entries, input, now))
  if (skipTo !== undefined) store.skipTo?.(skipTo)
  if (lockDelay !== undefined) await catalog.execute(delayAllLocks(lockDelay))
  for (const step of steps) await commitStep(deps, step, revision)

  const cause = { reason: 'it is in the restored snapshot, but is no longer a member' }
  for (const { node, id } of dead)
    if (catalog.members.named(node).every(({ state }) => state === 'left'))
      await catalog.execute(removeNode(node, id), cause)
  await endSessions(deps, outdatedSessions(catalog), 'it is in the restored snapshot, but its check no longer passes')
  if (lockDelay === undefined) return notes
  // Again, so that the delay is newer than the locks that the steps have written.
  await catalog.execute(delayAllLocks(lockDelay))
  return [...notes, lockDelayNote(lockDelay)]
}

const lockDelayNote = (delay: Duration): string =>
  `no lock can be acquired for ${formatDuration(delay)}, so that the programs that held one in the snapshot's cluster can stop`

async function endSessions({ catalog }: RestoreDeps, sessions: readonly Session[], reason: string): Promise<void> {
  for (let at = 0; at < sessions.length; at += concurrentSessions)
    await Promise.all(
      sessions.slice(at, at + concurrentSessions).map(({ id }) => catalog.execute(destroySession(id), { reason })),
    )
}

async function commitStep({ catalog, commit }: RestoreDeps, step: Transaction, plannedAt: Revision): Promise<void> {
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    const rest = withoutChangedLocks(catalog, step, plannedAt)
    if (rest.then.length === 0 || (await commit(rest))) return
  }
  throw new MusterError('CATALOG_CONFLICT', 'the restore conflicted with programs that use locks, and is incomplete', {
    hint: 'repeat the restore',
  })
}
