import { randomUUID } from 'node:crypto'
import { existsSync, mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { open } from 'lmdb'
import { migrateFormat1 } from './format-1.js'
import { systemClock } from '../../lib/async/clock.js'
import { runInSlices, visiting } from '../../lib/async/in-slices.js'
import type { Duration } from '../../lib/time/duration.js'
import type { MusterError } from '../../lib/errors.js'
import { ensureFolder } from '../../lib/fs/folder.js'
import { EmbeddedStore, type EmbeddedOptions, type OpenedEngine } from '../embedded.js'
import type { KeyState } from '../evaluate-batch.js'
import { DiskQuota } from './disk-quota.js'
import { LmdbEngine, type LmdbEngineDeps } from './engine.js'
import { corrupt, openFailed } from './errors.js'
import {
  assertLockFileWritable,
  padTruncatedFile,
  dataFileIdentity,
  storeFilesError,
  hasDataFile,
  pageSize,
  installDataFile,
  removeTemporaryFiles,
  temporarySuffix,
} from './file.js'
import { damagedRecord, dropDamagedFile, initializeStore, recordName, revisionOf, type Database } from './format.js'
import { DatabaseHandle } from './handle.js'
import { replaceMetaPage, suspectMetaPages } from './pages.js'
import { decodeRecord, entryRange } from './record.js'
import { findDamage, markClosed } from './scan.js'
import { lockInSystem } from '../../lib/fs/directory-lock.js'
import type { LeaseId, Store } from '../store.js'

/** Initial map size. It reserves only address space; the map grows automatically, and this makes growth rare. */
const defaultMapSize = 256 * 1024 * 1024

export interface LmdbOptions extends EmbeddedOptions {
  /** Holds `data.mdb` and `lock.mdb`. Created if missing. */
  readonly directory: string
  /** Initial address space in bytes; grows as needed. */
  readonly mapSize?: number
  /** Called when writes start failing, and with undefined when they succeed again. */
  readonly report?: (error: MusterError | undefined) => void
  /** Called with the printable keys of the damaged records dropped because of the `drop-damaged` file. */
  readonly onRecordsDropped?: (keys: readonly string[]) => void
  /** Called if a damaged meta page was replaced because of that file. */
  readonly onMetaPageDropped?: () => void
}

/**
 * Opens a durable store in a local directory, for one agent at a time. Concurrent commits share one LMDB transaction
 * and are acknowledged after it is flushed to disk. The store takes ownership of committed values; the caller must not
 * modify them. On a disk that is full or read-only, an existing store opens, and accepts writes once the disk does.
 * @throws MusterError STORE_LOCKED with the process that has the directory open, STORE_FORMAT if another program or a
 * newer version wrote it, STORE_FULL, or STORE_FAILED if it is damaged or cannot be opened
 */
export async function openLmdbStore(options: LmdbOptions): Promise<Store> {
  const { directory } = options
  const mapSize = options.mapSize ?? defaultMapSize
  let handle: DatabaseHandle | undefined
  let unlock: (() => void) | undefined
  try {
    ensureFolder(directory, 0o700)
    unlock = lockInSystem(directory, 'STORE_LOCKED')
    await prepareFiles(options)
    handle = new DatabaseHandle({
      directory,
      open: mode => openDatabase(directory, mapSize, mode === 'read-only'),
      holdsLock: unlock !== undefined,
    })
    const { needsMigration, diskError } = handle.acquireAtStart()
    if (handle.isOwned) removeTemporaryFiles(directory)
    if (needsMigration) migrateFormat1(handle.database, directory)
    const store: EmbeddedStore = new EmbeddedStore(
      await readAll(options, {
        handle,
        diskError,
        onClosed: () => unlock?.(),
        betweenWrites: task => store.betweenWrites(task),
      }),
      options,
    )
    return store
  } catch (error) {
    await handle?.close()
    unlock?.()
    throw openFailed(directory, error)
  }
}

/** Creates the store if there is none. @throws MusterError STORE_FAILED if its files are damaged */
async function prepareFiles(options: LmdbOptions): Promise<void> {
  const { directory } = options
  const error = storeFilesError(directory)
  if (error !== undefined) throw corrupt(directory, error)
  assertLockFileWritable(directory)
  if (!hasDataFile(directory)) return create(directory)
  checkMetaPages(options)
  const damage = await findDamage(directory)
  if (damage !== undefined) throw corrupt(directory, damage)
}

/**
 * Nothing shows whether a damaged meta page was the newer one, so the other may lack an acknowledged write.
 * @throws MusterError STORE_FAILED, unless the operator accepts that with the `drop-damaged` file
 */
function checkMetaPages({ directory, onMetaPageDropped }: LmdbOptions): void {
  const [page, otherPage] = suspectMetaPages(directory)
  if (page === undefined) return
  if (otherPage !== undefined) throw corrupt(directory, 'the two meta pages of data.mdb contradict each other')
  const consent = dropDamagedFile(directory)
  if (!existsSync(consent)) {
    const hint = `; or create the empty file ${consent} and restart to continue without those writes`
    throw corrupt(directory, 'a meta page of data.mdb is invalid, so the last writes may be lost', undefined, hint)
  }
  replaceMetaPage(directory, page)
  onMetaPageDropped?.()
}

/** Creates the data file atomically, so an empty one always indicates data loss rather than an interrupted start. */
async function create(directory: string): Promise<void> {
  const temporary = join(directory, `${randomUUID()}${temporarySuffix}`)
  try {
    mkdirSync(temporary, { mode: 0o700 })
    const database = openDatabase(temporary, 1024 * 1024)
    database.transactionSync(() => {
      initializeStore(database)
    })
    await database.close()
    installDataFile(temporary, directory)
  } finally {
    rmSync(temporary, { recursive: true, force: true })
  }
}

/** Writes even the smallest batch immediately. The package documents this option, but its types omit it. */
const untypedOptions = { txnStartThreshold: 1 }

function openDatabase(directory: string, mapSize: number, readOnly = false): Database {
  const database: Database = open({
    path: directory,
    // Without this, lmdb treats a directory with a dot in its name as a file.
    noSubdir: false,
    encoding: 'binary',
    keyEncoding: 'binary',
    mapSize,
    pageSize,
    readOnly,
    // Makes a commit durable when it is acknowledged, and makes a failed flush fail the commit.
    overlappingSync: false,
    // The store already batches writes. lmdb's own batching leaves an unhandleable rejection when a write fails.
    eventTurnBatching: false,
    ...untypedOptions,
  })
  padTruncatedFile(directory, (database.getStats() as { lastPageNumber: number }).lastPageNumber)
  return database
}

/** Validates every record, and returns the engine with the keys and leases that it holds. */
async function readAll(
  options: LmdbOptions,
  {
    handle,
    diskError,
    onClosed,
    betweenWrites,
  }: Pick<LmdbEngineDeps, 'handle' | 'diskError' | 'onClosed' | 'betweenWrites'>,
): Promise<OpenedEngine> {
  const { database } = handle
  const { directory, report = () => undefined, clock = systemClock } = options
  const currentRevision = revisionOf(database, directory)
  const keys = new Map<string, KeyState>()
  const leases = new Map<LeaseId, Duration>()
  const damaged: Buffer[] = []
  await runInSlices(
    visiting(database.getRange(entryRange), ({ key: databaseKey, value }) => {
      const record = decodeRecord(databaseKey, value)
      if (record === undefined || record.state.modified > currentRevision) {
        damaged.push(Buffer.from(databaseKey))
        return
      }
      const { key, state, ttl } = record
      keys.set(key, state)
      if (state.lease !== undefined && ttl !== undefined) leases.set(state.lease, ttl)
    }),
  )
  dropDamaged(database, options, damaged)
  const engine = new LmdbEngine({
    handle,
    diskError,
    revision: currentRevision,
    betweenWrites,
    directory,
    identity: dataFileIdentity(directory),
    onClosed: () => {
      onClosed()
      markClosed(directory)
    },
    report,
    clock,
  })
  const releasePages = (): void => {
    engine.releasePages()
  }
  return { engine, revision: currentRevision, keys, leases, quota: new DiskQuota({ handle, directory, releasePages }) }
}

/**
 * Deletes the damaged records.
 * @throws MusterError STORE_FAILED instead, unless the operator created the one-time `drop-damaged` file
 */
function dropDamaged(
  database: Database,
  { directory, onRecordsDropped }: LmdbOptions,
  damaged: readonly Buffer[],
): void {
  const [first] = damaged
  if (!existsSync(dropDamagedFile(directory))) {
    if (first !== undefined) throw damagedRecord(directory, first)
    return
  }
  database.transactionSync(() => {
    for (const key of damaged) void database.remove(key)
  })
  rmSync(dropDamagedFile(directory))
  if (first !== undefined) onRecordsDropped?.(damaged.map(recordName))
}
