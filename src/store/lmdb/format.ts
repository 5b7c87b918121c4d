import { join } from 'node:path'
import type { RootDatabase } from 'lmdb'
import type { MusterError } from '../../lib/errors.js'
import { corrupt, unknownFormat } from './errors.js'
import { decodeRevision, encodeRevision, metaKey, revisionKey } from './record.js'
import type { Owner } from '../../lib/fs/lock-owner.js'
import { revision, type Revision } from '../store.js'

/*
 * The metadata in an LMDB database: its format, its revision, and its owner, the one process that may write to it.
 */

export type Database = RootDatabase<Buffer, Buffer>

/** Stored in every database. A new layout gets a new number. */
export const format = 'muster-store-2'
/** The previous format, without checksums. It is upgraded when a store is opened. */
const previousFormat = 'muster-store-1'
export const formatKey = metaKey('format')

/** Records the process that has the database open. */
export const ownerKey = metaKey('owner')

/**
 * A key that exists while a process owns the database; `token` is the random ID in its owner record. LMDB can make a
 * write conditional on a key's existence, but not on its value.
 */
export const claimKey = (token: string): Buffer => metaKey(`claim/${token}`)

/** Takes ownership, which makes the previous owner's writes fail. Call within a transaction. */
export function putOwner(database: Database, owner: Owner): void {
  for (const key of [...database.getKeys({ start: claimKey(''), end: claimKey('\u007f') })]) void database.remove(key)
  void database.put(claimKey(owner.token), Buffer.alloc(0))
  void database.put(ownerKey, Buffer.from(JSON.stringify(owner)))
}

/** Initializes an empty database. Call within a transaction. */
export function initializeStore(database: Database): void {
  void database.put(formatKey, Buffer.from(format))
  // Revision 1 is the empty store, as in etcd: an index is never 0.
  void database.put(revisionKey, encodeRevision(revision(1)))
}

/**
 * Whether the database has the previous format. Initializes an empty one. Call within a transaction.
 * @throws MusterError STORE_FORMAT if another program or a newer version wrote it
 */
export function hasPreviousFormat(database: Database, directory: string): boolean {
  const found = database.get(formatKey)?.toString()
  if (found === format || found === previousFormat) return found === previousFormat
  // A database that has any key but no known format is not ours to initialize.
  for (const _ of database.getKeys({ limit: 1 })) throw unknownFormat(directory, found ?? 'of another program', format)
  initializeStore(database)
  return false
}

/** @throws MusterError STORE_FAILED */
export function revisionOf(database: Database, directory: string): Revision {
  const stored = decodeRevision(database.get(revisionKey))
  if (stored === undefined) throw corrupt(directory, 'its revision is missing or has a bad checksum')
  return stored
}

/** The file that an operator creates to make the next start drop damaged records. */
export const dropDamagedFile = (directory: string): string => join(directory, 'drop-damaged')

/** The error for a record with a bad checksum. Names the key as far as possible. */
export const damagedRecord = (directory: string, databaseKey: Buffer): MusterError =>
  corrupt(
    directory,
    `the record of key ${recordName(databaseKey)} has a bad checksum`,
    undefined,
    `; or create the empty file ${dropDamagedFile(directory)} and restart to continue without the damaged records`,
  )

/**
 * Names a record for messages: by its key (type byte `k`, 0x6b), or by the hash under which a long key is stored.
 * Clients choose keys, so a key is quoted: control characters must not reach a terminal.
 */
export const recordName = (databaseKey: Buffer): string =>
  databaseKey[0] === 0x6b
    ? JSON.stringify(databaseKey.toString('utf8', 1, 200))
    : `with the long name of hash ${databaseKey.toString('hex', 1)}`
