import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { failedWritesIn, recordWrite } from '../../../src/lib/fs/failed-writes.js'
import { openLmdbStore, type Store } from '../../../src/store/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { fillDisk, makeReadOnly, mountSmallDisk } from '../../support/small-disk.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const put = (store: Store, key: string, bytes = 1) =>
  store.commit({ when: [], then: [{ kind: 'put', key, value: Buffer.alloc(bytes) }] })

const keysOf = async (store: Store): Promise<string[]> => (await store.load()).entries.map(({ key }) => key)

/** A closed store with the key "old", on a disk of its own. */
async function setUp(t: Test) {
  const disk = temporaryDirectory(t)
  mountSmallDisk(t, disk, '4m')
  const directory = path.join(disk, 'store')
  const clock = new FakeClock()
  const open = async (): Promise<Store> => {
    const store = await openLmdbStore({ directory, clock })
    t.teardown(() => store.close())
    return store
  }
  t.teardown(() => {
    for (const { file } of failedWritesIn(disk)) recordWrite(file, undefined)
  })
  const first = await open()
  await put(first, 'old')
  await first.close()
  const recovers = (store: Store) =>
    until('the idle store is writable', async () => {
      await clock.advance(5000)
      return (await store.status()).writable
    })
  return { disk, directory, clock, open, recovers }
}

t.test('a store is not writable after a failed write, until its disk has room again', async t => {
  const { disk, directory, clock, open, recovers } = await setUp(t)
  const store = await open()
  const free = fillDisk(disk)
  await t.rejects(put(store, 'large', 500_000), { code: 'STORE_FULL' })
  await clock.advance(5000)
  // The load waits for the trial write.
  t.strictSame(await keysOf(store), ['old'])
  t.match(await store.status(), { writable: false, reason: /no room/ })
  t.equal(failedWritesIn(directory).length, 1)
  free()
  await recovers(store)
  t.strictSame(failedWritesIn(directory), [])
})

t.test('a store opens on a read-only disk, and writes once the disk is writable', async t => {
  const { disk, open, recovers } = await setUp(t)
  const repair = makeReadOnly(disk)
  const store = await open()
  t.strictSame(await keysOf(store), ['old'])
  t.match(await store.status(), { writable: false, reason: /EROFS/ })
  await t.rejects(put(store, 'lost'), { code: 'STORE_FAILED' })
  repair()
  await recovers(store)
  await put(store, 'new')
  await t.rejects(open(), { code: 'STORE_LOCKED' })
  await store.close()
  t.strictSame(await keysOf(await open()), ['new', 'old'])
})

t.test('a store that could not take ownership does not overwrite what another agent has written since', async t => {
  const { disk, directory, open } = await setUp(t)
  const copy = path.join(temporaryDirectory(t), 'store')
  fs.cpSync(directory, copy, { recursive: true })
  const other = await openLmdbStore({ directory: copy })
  await put(other, 'other')
  await other.close()
  const repair = makeReadOnly(disk)
  const store = await open()
  repair()
  fs.copyFileSync(path.join(copy, 'data.mdb'), path.join(directory, 'data.mdb'))
  await t.rejects(put(store, 'new'), /has changed while this agent could not write/)
})

t.test('the error for a lock file without room names the file and the remedy', async t => {
  const { disk, directory, open } = await setUp(t)
  const file = path.join(directory, 'lock.mdb')
  const expected = { message: `cannot write ${file}, the lock file of the store: ENOSPC`, hint: 'free space' }
  fs.truncateSync(file, 0)
  const free = fillDisk(disk)
  await t.rejects(open(), expected, 'an empty file')
  fs.rmSync(file)
  await t.rejects(open(), expected, 'no file')
  free()
  t.strictSame(await keysOf(await open()), ['old'])
})
