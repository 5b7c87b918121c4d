import { open } from 'lmdb'
import t, { type Test } from 'tap'
import { migrateFormat1 } from '../../../src/store/lmdb/format-1.js'
import { format, formatKey, type Database } from '../../../src/store/lmdb/format.js'
import { entryKey, revisionKey } from '../../../src/store/lmdb/record.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const revision = Buffer.from([0, 0, 0, 0, 0, 2])
const record = Buffer.concat([Buffer.from([0x10]), revision, revision, Buffer.from('value')])

function storeWith(t: Test, storedRevision: Buffer, storedRecord: Buffer): Database {
  const database: Database = open({
    path: temporaryDirectory(t),
    noSubdir: false,
    encoding: 'binary',
    keyEncoding: 'binary',
    noSync: true,
  })
  t.teardown(() => database.close())
  database.putSync(formatKey, Buffer.from('muster-store-1'))
  database.putSync(revisionKey, storedRevision)
  database.putSync(entryKey('a'), storedRecord)
  return database
}

void t.test('the migration from the first format gives no checksum to a damaged record or revision', async t => {
  const intact = storeWith(t, revision, record)
  migrateFormat1(intact, 'store')
  t.equal(intact.get(formatKey)?.toString(), format)
  for (const [storedRevision, storedRecord, message] of [
    [Buffer.concat([revision, revision]), record, /it has no revision/],
    [revision, record.subarray(0, 10), /the record of key "a"/],
  ] as const) {
    const damaged = storeWith(t, storedRevision, storedRecord)
    t.throws(migrateFormat1.bind(undefined, damaged, 'store'), { code: 'STORE_FAILED', message })
    t.strictSame([damaged.get(formatKey)?.toString(), damaged.get(entryKey('a'))], ['muster-store-1', storedRecord])
  }
})
