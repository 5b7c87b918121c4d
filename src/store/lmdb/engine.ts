import { IF_EXISTS } from 'lmdb'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { mapping, runInSlices } from '../../lib/async/in-slices.js'
import { MusterError } from '../../lib/errors.js'
import { recordWrite } from '../../lib/fs/failed-writes.js'
import type { Duration } from '../../lib/time/duration.js'
import type { FinalState } from '../evaluate-batch.js'
import type { StorageEngine } from '../embedded.js'
import { compareText } from '../../lib/text/text-order.js'
import { causeOfRejection, fileMovedError, fileMovedCode, isIoError, writeFailed } from './errors.js'
import { fileMovedReason, probeFileGrowth, type DataFileIdentity } from './file.js'
import { claimKey, damagedRecord, ownerKey, type Database } from './format.js'
import type { DatabaseHandle } from './handle.js'
import {
  decodeRecord,
  directKeyRange,
  encodeRecord,
  encodeRevision,
  entryKey,
  longKeyRange,
  recordModified,
  revisionKey,
} from './record.js'
import { parseOwner } from '../../lib/fs/lock-owner.js'
import { lockedError } from '../../lib/fs/directory-lock.js'
import type { StoreEntry, LeaseId, Revision } from '../store.js'

/**
 * How often to check that the data file is still in place, and whether a disk that has failed accepts writes again, in
 * milliseconds. Writes check both too, but there may be none.
 */
const fileCheckIntervalMs = 5_000

export interface LmdbEngineDeps {
  readonly handle: DatabaseHandle
  /** Why the ownership of the database could not be written at the start; undefined if it was. */
  readonly diskError: unknown
  /** The revision at the start. */
  readonly revision: Revision
  /** Runs a task while no write or load is in progress. */
  readonly betweenWrites: (task: () => Promise<void>) => Promise<void>
  readonly directory: string
  /** Identifies the open data file. */
  readonly identity: DataFileIdentity
  /** Called after the files are closed. */
  readonly onClosed: () => void
  /** Called when writes start failing, and with undefined when they succeed again. */
  readonly report: (failure: MusterError | undefined) => void
  readonly clock: Clock
}

/** The storage engine that persists a single server's store in an open LMDB database. */
export class LmdbEngine implements StorageEngine {
  readonly name = 'lmdb'
  readonly #deps: LmdbEngineDeps
  /** The key that exists while this process owns the database. Every write is conditional on it. */
  readonly #claimKey: Buffer
  /** A permanent failure that blocks all further writes. */
  #failure: MusterError | undefined
  /** The error last passed to `report`; undefined once the recovery was reported. */
  #reported: MusterError | undefined
  /** Set while the last write has failed. */
  #lastError: MusterError | undefined
  /** The last revision that was written. */
  #revision: Revision
  #isProbing = false
  #timer: Timer | undefined

  constructor(deps: LmdbEngineDeps) {
    this.#deps = deps
    this.#claimKey = claimKey(deps.handle.owner.token)
    this.#revision = deps.revision
    if (deps.diskError !== undefined) this.#reportFailure(this.#toWriteError(deps.diskError, 0))
    this.#scheduleCheck()
  }

  writeError(): MusterError | undefined {
    // A data file that is back needs no write as proof.
    return this.#blockingError() ?? (this.#lastError?.code === fileMovedCode ? undefined : this.#lastError)
  }

  /** Returns the error that blocks all writes now, if any: a permanent failure, or a moved or replaced data file. */
  #blockingError(): MusterError | undefined {
    if (this.#failure !== undefined) return this.#failure
    const { directory, identity } = this.#deps
    const reason = fileMovedReason(identity)
    return reason === undefined ? undefined : fileMovedError(directory, reason)
  }

  *entries(modifiedAfter: number): Iterable<StoreEntry> {
    const long = [...this.#read(longKeyRange, modifiedAfter)].sort((a, b) => compareText(b.key, a.key))
    for (const entry of this.#read(directKeyRange, modifiedAfter)) {
      for (let next = long.at(-1); next && compareText(next.key, entry.key) < 0; next = long.at(-1)) {
        long.pop()
        yield next
      }
      yield entry
    }
    yield* long.reverse()
  }

  async write(
    finalStates: ReadonlyMap<string, FinalState>,
    revision: Revision,
    ttlOf: (lease: LeaseId) => Duration | undefined,
  ): Promise<void> {
    // Writes to a moved or replaced file would be lost, so reject them until it is back.
    const failure = this.#blockingError()
    if (failure !== undefined) throw this.#reportFailure(failure)
    const { handle, directory } = this.#deps
    if (!handle.isOwned) await this.#acquire()
    const { database } = handle
    const encoding = mapping(finalStates, ([key, final]) => {
      const databaseKey = entryKey(key)
      const record = final && encodeRecord(databaseKey, key, final.state, leaseTtl(final, ttlOf), final.value)
      return { databaseKey, record }
    })
    const writes = await runInSlices(encoding)
    let isOwned: boolean
    try {
      // A batch is one LMDB transaction. The callback must not throw, or the preceding writes would be committed.
      const written = database.ifVersion(this.#claimKey, IF_EXISTS, () => {
        for (const { databaseKey, record } of writes) {
          if (record === undefined) void database.remove(databaseKey)
          else void database.put(databaseKey, record)
        }
        void database.put(revisionKey, encodeRevision(revision))
      })
      startBatchNow(database)
      isOwned = await written
    } catch (rejection) {
      throw this.#reportFailure(
        this.#toWriteError(
          await causeOfRejection(rejection),
          writes.reduce((sum, { record }) => sum + (record?.length ?? 0), 0),
        ),
      )
    }
    if (!isOwned) throw this.#reportFailure(this.#ownershipLost())
    this.#revision = revision
    if (this.#lastError !== undefined) recordWrite(directory, undefined)
    this.#lastError = undefined
  }

  /** LMDB reuses the pages that a commit frees only after another commit, so this queues one without changes. */
  releasePages(): void {
    // `write` reports its failure.
    this.#deps.betweenWrites(() => this.write(new Map(), this.#revision, () => undefined)).catch(() => undefined)
  }

  async close(): Promise<void> {
    const { handle, onClosed } = this.#deps
    const { database } = handle
    this.#timer?.cancel()
    try {
      if (handle.isOwned)
        database.transactionSync(() => {
          if (database.removeSync(this.#claimKey)) database.removeSync(ownerKey)
        })
    } catch {
      // Ignore a full disk: the record then names a dead process, which counts as unlocked.
    }
    await handle.close()
    onClosed()
  }

  async #acquire(): Promise<void> {
    try {
      await this.#deps.handle.acquire(this.#revision)
    } catch (error) {
      if (error instanceof MusterError) this.#failure = error
      throw this.#reportFailure(this.#failure ?? this.#toWriteError(error, 0))
    }
  }

  *#read(range: typeof directKeyRange, modifiedAfter: number): Iterable<StoreEntry> {
    const { handle, directory } = this.#deps
    for (const { key: databaseKey, value: bytes } of handle.database.getRange(range)) {
      if (recordModified(bytes) <= modifiedAfter) continue
      const record = decodeRecord(databaseKey, bytes)
      if (record === undefined) throw damagedRecord(directory, databaseKey)
      const { key, value, state } = record
      yield { key, value, created: state.created, modified: state.modified }
    }
  }

  /** Returns the error for a failed write of about `bytes` bytes, and checks whether LMDB can go on. */
  #toWriteError(cause: unknown, bytes: number): MusterError {
    const { handle, directory } = this.#deps
    const error = writeFailed(
      directory,
      isIoError(cause) ? (probeFileGrowth(directory, 2 * bytes + probeBytes) ?? cause) : cause,
    )
    try {
      // After a failed write of a meta page, LMDB rejects all transactions. A read then throws, but a write would hang.
      handle.database.resetReadTxn()
      handle.database.get(revisionKey)
    } catch {
      handle.requireReopen()
    }
    return error
  }

  /**
   * A process in another container may have taken over a shared directory, since neither can see the other's PID. Two
   * writers would destroy each other's revisions, so the first one stops.
   */
  #ownershipLost(): MusterError {
    const { handle, directory } = this.#deps
    const { database, owner } = handle
    this.#failure = lockedError(
      'STORE_LOCKED',
      directory,
      parseOwner(database.get(ownerKey)?.toString() ?? '') ?? owner,
    )
    return this.#failure
  }

  /** Reports an error unless it repeats the last one. */
  #reportFailure(failure: MusterError): MusterError {
    if (failure.message !== this.#reported?.message) this.#deps.report(failure)
    this.#reported = failure
    this.#lastError = failure
    recordWrite(this.#deps.directory, failure)
    return failure
  }

  /**
   * Checks the data file periodically. The end of a failure is reported here rather than on the first successful write,
   * since writes may alternately succeed and fail on a nearly full disk.
   */
  #scheduleCheck(): void {
    this.#timer = this.#deps.clock.after(fileCheckIntervalMs, () => {
      const failure = this.#blockingError()
      if (failure !== undefined) this.#reportFailure(failure)
      else if (this.#reported !== undefined && this.writeError() === undefined) {
        this.#reported = undefined
        this.#lastError = undefined
        recordWrite(this.#deps.directory, undefined)
        this.#deps.report(undefined)
      } else if (this.#lastError !== undefined) void this.#probe()
      this.#scheduleCheck()
    })
  }

  /** Repeats the write of the current revision, so that an idle store notices that its disk works again. */
  async #probe(): Promise<void> {
    if (this.#isProbing) return
    this.#isProbing = true
    const write = async (): Promise<void> => {
      // So small a write may fit into the free pages of the data file while the disk is still full.
      if (this.#lastError?.code === 'STORE_FULL' && probeFileGrowth(this.#deps.directory, probeBytes) !== undefined)
        return
      await this.write(new Map(), this.#revision, () => undefined)
    }
    // `write` reports its failure.
    await this.#deps.betweenWrites(write).catch(() => undefined)
    this.#isProbing = false
  }
}

/**
 * Makes lmdb start writing the queued batch now, by queuing an empty one behind it. Otherwise lmdb would wait for the
 * next event loop turn, and the disk would be idle while the callers of the last completed write are resolved.
 */
function startBatchNow(database: Database): void {
  // The batch is empty. If it fails with the previous one, that batch's writer reports the error.
  database.batch(() => undefined).catch(causeOfRejection)
}

/** Extra space that a transaction may need for tree pages, beyond its records. */
const probeBytes = 1024 * 1024

const leaseTtl = (
  final: NonNullable<FinalState>,
  ttlOf: (lease: LeaseId) => Duration | undefined,
): Duration | undefined => (final.state.lease === undefined ? undefined : ttlOf(final.state.lease))
