import { join } from 'node:path'
import type { RootDatabase } from 'lmdb'
import type { MusterError } from '../common/errors.js'
import { corrupt, unknownFormat } from './lmdb-errors.js'
import { decodeRevision, encodeRevision, metaKey, revisionKey } from './lmdb-record.js'
import type { Owner } from './owner.js'
import { revision } from './store.js'
import type { Revision } from './store.js'

export type Database = RootDatabase<Buffer, Buffer>

/** Written into every database; a later layout gets another number. */
export const format = 'muster-store-2'
/** The format before: records and the revision without checksums. It is brought to this one when a store is opened. */
const former = 'muster-store-1'
/** Where the format stands. */
export const formatKey = metaKey('format')

/** Where the process stands that has the database open. */
export const ownerKey = metaKey('owner')

/**
 * A key that is there as long as the process with this token is the owner. LMDB can make a write depend on whether a
 * key is there, but not on its value.
 */
export const claimKey = (token: string): Buffer => metaKey(`claim/${token}`)

/** Makes a process the owner in the place of any other, whose writes fail from then on; called within a transaction. */
export function putOwner(database: Database, owner: Owner): void {
  for (const key of [...database.getKeys({ start: claimKey(''), end: claimKey('\u007f') })]) void database.remove(key)
  void database.put(claimKey(owner.token), Buffer.alloc(0))
  void database.put(ownerKey, Buffer.from(JSON.stringify(owner)))
}

/** Makes an empty database a store; called within a transaction. */
export function initialise(database: Database): void {
  void database.put(formatKey, Buffer.from(format))
  // Revision 1 is the empty store, as in etcd: an index is never 0.
  void database.put(revisionKey, encodeRevision(revision(1)))
}

/**
 * Whether a database's records have the format before this one. One that is empty becomes a store; called within a
 * transaction.
 * @throws MusterError STORE_FORMAT when something else or a later version wrote it
 */
export function hasFormerFormat(database: Database, directory: string): boolean {
  const found = database.get(formatKey)?.toString()
  if (found === format || found === former) return found === former
  const foreign = foreignFormat(directory, found)
  for (const _ of database.getKeys({ limit: 1 })) if (foreign !== undefined) throw foreign
  initialise(database)
  return false
}

/** What is said of a database without a format that this version knows; undefined when it knows it. */
function foreignFormat(directory: string, found: string | undefined): MusterError | undefined {
  return found === format || found === former
    ? undefined
    : unknownFormat(directory, found ?? 'of another program', format)
}

/** @throws MusterError STORE_FAILED */
export function revisionOf(database: Database, directory: string): Revision {
  const present = decodeRevision(database.get(revisionKey))
  if (present === undefined) throw corrupt(directory, 'its revision is missing or has a bad checksum')
  return present
}

/** A file in a store's directory that asks for a start without the records that are damaged. */
export const dropFile = (directory: string): string => join(directory, 'drop-damaged')

/** A record is not what was written: names its key, as far as it can be shown. */
export const damagedRecord = (directory: string, databaseKey: Buffer): MusterError =>
  corrupt(
    directory,
    `the record of key ${recordName(databaseKey)} has a bad checksum`,
    undefined,
    `; or create the empty file ${dropFile(directory)} and restart to continue without the damaged records`,
  )

/**
 * The key of a record in quotes, for messages. Clients choose keys, so control characters in them must not reach a
 * terminal.
 */
export const recordName = (databaseKey: Buffer): string =>
  databaseKey[0] === 0x6b
    ? JSON.stringify(databaseKey.toString('utf8', 1, 200))
    : `with the long name of hash ${databaseKey.toString('hex', 1)}`
