import { randomUUID } from 'node:crypto'
import { existsSync, mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { open } from 'lmdb'
import { migrateFormat1 } from '../../compat/lmdb-format-1.js'
import { systemClock } from '../../lib/async/clock.js'
import { forEachInSlices } from '../../lib/async/in-slices.js'
import type { Duration } from '../../lib/time/duration.js'
import type { MusterError } from '../../lib/errors.js'
import { ensureFolder } from '../../lib/fs/folder.js'
import { hideFromChildren } from '../../lib/process/spawn.js'
import { EmbeddedStore, type EmbeddedOptions, type OpenedEngine } from '../embedded.js'
import type { KeyState } from '../evaluate-batch.js'
import { inheritableDescriptors } from './descriptors.js'
import { diskQuota } from './disk-quota.js'
import { lmdbEngine } from './engine.js'
import { corrupt, openFailed } from './errors.js'
import {
  assertSpaceForLockFile,
  padTruncatedFile,
  dataFileIdentity,
  storeFilesError,
  hasDataFile,
  pageSize,
  installDataFile,
  removeTemporaryFiles,
  temporarySuffix,
} from './file.js'
import {
  damagedRecord,
  dropDamagedFile,
  hasPreviousFormat,
  initializeStore,
  ownerKey,
  putOwner,
  recordName,
  revisionOf,
  type Database,
} from './format.js'
import { decodeRecord, entryRange } from './record.js'
import { findDamage, markClosed } from './scan.js'
import {
  createOwner,
  isOwnerAlive,
  lockDirectory,
  lockedError,
  parseOwner,
  releaseOwner,
  systemProcesses,
  type Owner,
} from './owner.js'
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
}

/**
 * Opens a durable store in a local directory, for one agent at a time. Concurrent commits share one LMDB transaction
 * and are acknowledged after it is flushed to disk. The store takes ownership of committed values; the caller must not
 * modify them.
 * @throws MusterError STORE_LOCKED with the process that has the directory open, STORE_FORMAT if another program or a
 * newer version wrote it, STORE_FULL, or STORE_FAILED if it is damaged or cannot be opened
 */
export async function openLmdbStore(options: LmdbOptions): Promise<Store> {
  const { directory } = options
  let database: Database | undefined
  let owner: Owner | undefined
  let restoreInheritance: (() => void) | undefined
  let unlock: (() => void) | undefined
  const release = (): void => {
    restoreInheritance?.()
    unlock?.()
  }
  try {
    ensureFolder(directory, 0o700)
    unlock = lockDirectory(directory)
    await prepareFiles(directory)
    database = openDatabase(directory, options.mapSize ?? defaultMapSize)
    restoreInheritance = hideFromChildren(inheritableDescriptors(directory))
    const ownership = takeOwnership(database, directory, unlock !== undefined)
    owner = ownership.owner
    removeTemporaryFiles(directory)
    if (ownership.needsMigration) migrateFormat1(database, directory)
    return new EmbeddedStore(await readAll(database, options, owner, release), options)
  } catch (error) {
    if (owner !== undefined) releaseOwner(owner)
    await database?.close()
    release()
    throw openFailed(directory, error)
  }
}

/** Creates the store if there is none. @throws MusterError STORE_FAILED if its files are damaged */
async function prepareFiles(directory: string): Promise<void> {
  const error = storeFilesError(directory)
  if (error !== undefined) throw corrupt(directory, error)
  assertSpaceForLockFile(directory)
  if (!hasDataFile(directory)) return create(directory)
  const damage = await findDamage(directory)
  if (damage !== undefined) throw corrupt(directory, damage)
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

function openDatabase(directory: string, mapSize: number): Database {
  const database: Database = open({
    path: directory,
    // Without this, lmdb treats a directory with a dot in its name as a file.
    noSubdir: false,
    encoding: 'binary',
    keyEncoding: 'binary',
    mapSize,
    pageSize,
    // Makes a commit durable when it is acknowledged, and makes a failed flush fail the commit.
    overlappingSync: false,
    // The store already batches writes. lmdb's own batching leaves an unhandleable rejection when a write fails.
    eventTurnBatching: false,
    ...untypedOptions,
  })
  padTruncatedFile(directory, (database.getStats() as { lastPageNumber: number }).lastPageNumber)
  return database
}

/**
 * Takes ownership of the directory in a write transaction, which LMDB grants to one process at a time. Replaces an
 * owner that is dead or was an earlier process with the same PID. Also returns whether the records have the previous
 * format.
 * @param holdsLock the result of `lockDirectory` proves that any recorded owner is dead
 */
function takeOwnership(
  database: Database,
  directory: string,
  holdsLock: boolean,
): { readonly owner: Owner; readonly needsMigration: boolean } {
  const owner = createOwner(systemProcesses)
  let needsMigration = false
  try {
    database.transactionSync(() => {
      needsMigration = hasPreviousFormat(database, directory)
      const holder = parseOwner(database.get(ownerKey)?.toString() ?? '')
      if (!holdsLock && holder !== undefined && isOwnerAlive(holder, systemProcesses))
        throw lockedError(directory, holder)
      putOwner(database, owner)
    })
  } catch (error) {
    releaseOwner(owner)
    throw error
  }
  return { owner, needsMigration }
}

/** Validates every record, and returns the engine with the keys and leases that it holds. */
async function readAll(
  database: Database,
  options: LmdbOptions,
  owner: Owner,
  onClosed: () => void,
): Promise<OpenedEngine> {
  const { directory, report = () => undefined, clock = systemClock } = options
  const currentRevision = revisionOf(database, directory)
  const keys = new Map<string, KeyState>()
  const leases = new Map<LeaseId, Duration>()
  const damaged: Buffer[] = []
  await forEachInSlices(database.getRange(entryRange), ({ key: databaseKey, value }) => {
    const record = decodeRecord(databaseKey, value)
    if (record === undefined || record.state.modified > currentRevision) {
      damaged.push(Buffer.from(databaseKey))
      return
    }
    const { key, state, ttl } = record
    keys.set(key, state)
    if (state.lease !== undefined && ttl !== undefined) leases.set(state.lease, ttl)
  })
  dropDamaged(database, options, damaged)
  const engine = lmdbEngine({
    database,
    directory,
    identity: dataFileIdentity(directory),
    owner,
    onClosed: () => {
      onClosed()
      markClosed(directory)
    },
    report,
    clock,
  })
  return { engine, revision: currentRevision, keys, leases, quota: diskQuota(database, directory) }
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
  onRecordsDropped?.(damaged.map(recordName))
}
