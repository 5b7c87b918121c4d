import { randomUUID } from 'node:crypto'
import type { Clock } from '../../lib/async/clock.js'
import { runInSlices } from '../../lib/async/in-slices.js'
import { pause } from '../../lib/async/pause.js'
import { chunks } from '../../lib/data/chunks.js'
import { errorCode, errorMessage, MusterError } from '../../lib/errors.js'
import { formatDuration, type Duration } from '../../lib/time/duration.js'
import type { Revision, Snapshot, Store, Transaction, WriteQuota } from '../../store/index.js'
import { drafted } from '../commands/draft.js'
import { removeNode } from '../commands/remove-node.js'
import { destroySession } from '../commands/session.js'
import { clusterIdKey, incompleteRestoreKey, sessionKey, tableOf } from '../keys.js'
import { clusterIdOf, savedPart, type SavedEntry } from '../saved-state.js'
import type { Session } from '../sessions/types.js'
import { encodeIncompleteRestore, remedyOfIncomplete, type IncompleteRestore } from './incomplete-restore.js'
import { delayAllLocks, withoutChangedLocks } from './locks.js'
import type { RestoreOptions } from './options.js'
import { outdatedSessions, planRestore, type RestoreInput } from './plan.js'
import { withRestoreLock, type LockingCatalog, type RestoreLock } from './restore-lock.js'
import { replacementOf } from './room.js'

interface RestoreDeps {
  readonly catalog: LockingCatalog
  readonly store: Pick<Store, 'load' | 'skipTo'>
  readonly quota: WriteQuota | undefined
  readonly clock: Clock
  /** Commits without an entry in the change log. Resolves to whether the conditions held, once the state is current. */
  readonly commit: (step: Transaction) => Promise<boolean>
}

interface LockedDeps extends RestoreDeps {
  readonly lock: RestoreLock
}

const concurrentSessions = 64
/** Each conflict excludes a write from the next attempt, and a step has at most 100 writes. */
const maxAttempts = 101
/** etcd needs time to compact what the restore has deleted, and does not respond while it defragments. */
const storeWaitMs = { max: 30_000, poll: 500 }
const temporaryErrors = new Set<string | undefined>(['STORE_FULL', 'STORE_NO_LEADER', 'STORE_UNCERTAIN'])

/** See {@link CatalogWrites.restore}. */
export const restoreSnapshot = (
  unlocked: RestoreDeps,
  entries: readonly SavedEntry[],
  options: RestoreOptions,
): Promise<readonly string[]> =>
  withRestoreLock(unlocked.catalog, unlocked.clock, options.server ?? '', async lock => {
    const deps = { ...unlocked, lock }
    const record = await prepare(deps, entries, options)
    await lock.execute(
      drafted(draft => {
        draft.put(incompleteRestoreKey, encodeIncompleteRestore(record))
      }),
    )
    const execute: RestoreLock['execute'] = (command, cause) =>
      waitingForStore(deps.clock, () => lock.execute(command, cause))
    try {
      const notes = await write({ ...deps, lock: { ...lock, execute } }, inputOf(entries, options, record))
      await options.afterChanges?.()
      await execute(
        drafted(draft => {
          draft.delete(incompleteRestoreKey)
        }),
      )
      return notes
    } catch (cause) {
      throw new MusterError(
        'RESTORE_INCOMPLETE',
        `the restore is incomplete, and has replaced only a part of the state: ${errorMessage(cause)}`,
        { cause, hint: `remove the cause; then ${remedyOfIncomplete(record)}` },
      )
    }
  })

const inputOf = (
  entries: readonly SavedEntry[],
  options: RestoreOptions,
  record: IncompleteRestore | undefined,
): RestoreInput => ({
  ...options,
  entries,
  replacesAcls: options.replacesAcls === true || record?.replacesAcls === true,
  isForeign: record?.foreignSnapshot !== undefined && record.foreignSnapshot === options.id,
})

/** Tests for room and lets the caller save the state. Changes nothing, and returns the record for this restore. */
async function prepare(
  { catalog, store, quota, clock, lock }: LockedDeps,
  entries: readonly SavedEntry[],
  options: RestoreOptions,
): Promise<IncompleteRestore> {
  const [interrupted] = catalog.incompleteRestores.all()
  const present = await store.load()
  const input = inputOf(entries, options, interrupted)
  const { steps, replacesAcls, isForeign } = await runInSlices(
    planRestore(catalog, present.entries, input, clock.now()),
  )
  const replacement = await runInSlices(replacementOf(present.entries, steps))
  const assertRoom = (): void => {
    const missing = quota?.missingFor(replacement) ?? 0
    if (missing > 0) throw noRoomError(missing)
  }
  assertRoom()
  const undo = await options.beforeChanges?.({
    state: withClusterId(await runInSlices(savedPart(present)), entries),
    writtenBytes: replacement.added.reduce((sum, size) => sum + size, 0),
    assertRoom,
    replacesAcls,
    interrupted,
  })
  const first = interrupted ?? { server: options.server ?? '', lease: lock.lease, ...undo }
  return { ...first, replacesAcls, foreignSnapshot: isForeign ? options.id : undefined }
}

/** A server without a role has no cluster ID. Going back must take away the ID that it adopts, so its copy gets one. */
function withClusterId(state: Snapshot, restored: readonly SavedEntry[]): Snapshot {
  const { revision, entries } = state
  if (clusterIdOf(entries) !== undefined || clusterIdOf(restored) === undefined) return state
  const id = { key: clusterIdKey, value: Buffer.from(randomUUID()), created: revision, modified: revision }
  return { revision, entries: [...entries, id] }
}

const noRoomError = (missingBytes: number): MusterError =>
  new MusterError(
    'RESTORE_NO_ROOM',
    `the store lacks ${Math.ceil(missingBytes / 1e6)} MB for this snapshot; nothing was restored`,
    {
      status: 507,
      hint: 'on a single server, free up space on the disk of its data directory; in a cluster, raise store.etcd.quota on all servers and restart them one at a time',
    },
  )

async function write(deps: LockedDeps, input: RestoreInput): Promise<readonly string[]> {
  const { catalog, store, clock, lock } = deps
  const savedSessions = new Set(input.entries.flatMap(({ key }) => (tableOf(key) === 'session' ? key : [])))
  const dropped = catalog.sessions.all().filter(({ id }) => !savedSessions.has(sessionKey(id)))
  await endSessions(deps, dropped, 'it is not in the restored snapshot')

  // Planned again, because sessions have ended, and saving the state may have taken minutes.
  const { entries, revision } = await store.load()
  const { steps, dead, skipTo, lockDelay, notes } = await runInSlices(planRestore(catalog, entries, input, clock.now()))
  if (skipTo !== undefined) store.skipTo?.(skipTo)
  if (lockDelay !== undefined) await lock.execute(delayAllLocks(lockDelay))
  for (const step of steps) await waitingForStore(clock, () => commitStep(deps, step, revision))

  const cause = { reason: 'it is in the restored snapshot, but is no longer a member' }
  for (const { node, id } of dead)
    if (catalog.members.named(node).every(({ state }) => state === 'left'))
      await lock.execute(removeNode(node, id), cause)
  await endSessions(deps, outdatedSessions(catalog), 'it is in the restored snapshot, but its check no longer passes')
  if (lockDelay === undefined) return notes
  // Again, so that the delay is newer than the locks that the steps have written.
  await lock.execute(delayAllLocks(lockDelay))
  return [...notes, lockDelayNote(lockDelay)]
}

const lockDelayNote = (delay: Duration): string =>
  `no lock can be acquired for ${formatDuration(delay)}, so that the programs that held one in the snapshot's cluster can stop`

async function endSessions({ lock }: LockedDeps, sessions: readonly Session[], reason: string): Promise<void> {
  for (const some of chunks(sessions, concurrentSessions))
    await Promise.all(some.map(({ id }) => lock.execute(destroySession(id), { reason })))
}

async function waitingForStore<Result>(clock: Clock, commit: () => Promise<Result>): Promise<Result> {
  const deadline = clock.monotonic() + storeWaitMs.max
  for (;;) {
    try {
      return await commit()
    } catch (error) {
      if (!temporaryErrors.has(errorCode(error)) || clock.monotonic() >= deadline) throw error
    }
    await pause(clock, storeWaitMs.poll)
  }
}

async function commitStep(
  { catalog, commit, lock }: LockedDeps,
  step: Transaction,
  plannedAt: Revision,
): Promise<void> {
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    const { when, then } = withoutChangedLocks(catalog, step, plannedAt)
    if (then.length === 0 || (await commit({ when: [...when, lock.condition()], then }))) return
  }
  throw new MusterError('CATALOG_CONFLICT', 'it conflicted with programs that use locks')
}
