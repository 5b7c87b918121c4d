import fs from 'node:fs'
import path from 'node:path'
import { open } from 'lmdb'
import t, { type Test } from 'tap'
import { openLmdbStore } from '../../../src/store/index.js'
import { installDataFile } from '../../../src/store/lmdb/file.js'
import { encodeRevision, revisionKey } from '../../../src/store/lmdb/record.js'
import { revision } from '../../../src/store/store.js'
import { recordFlushes } from '../../support/flushes.js'
import { needs } from '../../support/needs.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { always, put } from '../suite.js'

/** Opens a store that has had two writes, after its revision record was replaced. */
async function openWithRevision(t: Test, stored: Buffer): Promise<void> {
  const directory = temporaryDirectory(t)
  const store = await openLmdbStore({ directory })
  for (const key of ['a', 'b']) await store.commit(always(put(key)))
  await store.close()
  const database = open({ path: directory, noSubdir: false, encoding: 'binary', keyEncoding: 'binary' })
  database.putSync(revisionKey, stored)
  await database.close()
  await (await openLmdbStore({ directory })).close()
}

void t.test('only the agent can enter the directory of a new LMDB store', needs('file modes'), async t => {
  const directory = path.join(temporaryDirectory(t), 'store')
  await (await openLmdbStore({ directory })).close()
  t.equal(fs.statSync(directory).mode & 0o777, 0o700)
})

void t.test('an LMDB store whose revision is damaged, or older than a record, does not open', async t => {
  await t.rejects(openWithRevision(t, Buffer.from('x')), { code: 'STORE_FAILED', message: /its revision is missing/ })
  await t.rejects(openWithRevision(t, encodeRevision(revision(1))), { code: 'STORE_FAILED', message: /the record of/ })
})

void t.test('a new data file is installed durably, and never replaces one', needs('Linux'), async t => {
  const directory = temporaryDirectory(t)
  const flushed = await recordFlushes(t, directory)
  for (const content of ['first', 'second']) {
    const from = temporaryDirectory(t)
    fs.writeFileSync(path.join(from, 'data.mdb'), content)
    installDataFile(from, directory)
  }
  t.strictSame([fs.readFileSync(path.join(directory, 'data.mdb'), 'utf8'), flushed], ['first', ['.']])
})

void t.test('a record that is damaged while the LMDB store is open fails the load', needs('Linux'), async t => {
  const directory = temporaryDirectory(t)
  const store = await openLmdbStore({ directory })
  await store.commit(always(put('a', 'intact value')))
  const file = path.join(directory, 'data.mdb')
  const descriptor = fs.openSync(file, 'r+')
  fs.writeSync(descriptor, 'broken', fs.readFileSync(file).indexOf('intact value'))
  fs.closeSync(descriptor)
  await t.rejects(store.load(), { code: 'STORE_FAILED', message: /the record of key "a"/ })
  await store.close()
})
