/*
 * Release 4b75d01 wrote LMDB format `muster-store-1`: records of another kind, and no checksums on records or on the
 * revision.
 */
import { corrupt } from './errors.js'
import { damagedRecord, format, formatKey, type Database } from './format.js'
import { decodeRecord, encodeRevision, entryRange, revisionKey, fillChecksum } from './record.js'
import { revision } from '../store.js'

/** The upper four bits of a record's first byte. */
const kind = { mask: 0xf0, format1: 0x10, format2: 0x20 }
const checksumBytes = 4
const revisionBytes = 6
const recordsPerTransaction = 5_000

/**
 * Adds checksums to all records, in place. The format changes last, so an interrupted migration resumes.
 * @throws MusterError STORE_FAILED for a damaged record
 */
export function migrateFormat1(database: Database, directory: string): void {
  const stored = database.get(revisionKey)
  if (stored?.length !== revisionBytes) throw corrupt(directory, 'it has no revision')
  const current = revision(stored.readUIntBE(0, revisionBytes))
  let from: Buffer | undefined = entryRange.start
  while (from !== undefined) from = migrateBatch(database, directory, from)
  database.transactionSync(() => {
    void database.put(revisionKey, encodeRevision(current))
    void database.put(formatKey, Buffer.from(format))
  })
}

/** Returns the first key of the next batch, or undefined after the last one. */
function migrateBatch(database: Database, directory: string, start: Buffer): Buffer | undefined {
  const batch = [...database.getRange({ start, end: entryRange.end, limit: recordsPerTransaction + 1 })].map(
    ({ key, value }) => ({ key: Buffer.from(key), value: Buffer.from(value) }),
  )
  const next = batch.length > recordsPerTransaction ? batch.pop()?.key : undefined
  database.transactionSync(() => {
    for (const { key, value } of batch) {
      const record = withChecksum(key, value)
      if (decodeRecord(key, record) === undefined) throw damagedRecord(directory, key)
      void database.put(key, record)
    }
  })
  return next
}

/** Records that an interrupted migration has already converted are returned unchanged. */
function withChecksum(key: Buffer, record: Buffer): Buffer {
  const flags = record[0] ?? 0
  if ((flags & kind.mask) !== kind.format1) return record
  const bytes = Buffer.concat([record, Buffer.alloc(checksumBytes)])
  bytes[0] = (flags & ~kind.mask) | kind.format2
  return fillChecksum(key, bytes)
}
