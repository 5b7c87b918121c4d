import { statfsSync } from 'node:fs'
import t, { type Test } from 'tap'
import { errorCode } from '../../../src/lib/errors.js'
import { failedWritesIn, recordWrite } from '../../../src/lib/fs/failed-writes.js'
import { openLmdbStore, type WritePriority } from '../../../src/store/index.js'
import { mountSmallDisk } from '../../support/small-disk.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { always, remove } from '../suite.js'

const small = 80_000
const large = 400_000
/** A quarter of the margin of this disk. */
const minFreeBytes = 512 * 1024

/** A store on a disk of 24 MiB, and the writes of its catalog. */
async function setUp(t: Test) {
  const directory = temporaryDirectory(t)
  mountSmallDisk(t, directory, '24m')
  let store = await openLmdbStore({ directory })
  t.teardown(async () => {
    await store.close()
    for (const { file } of failedWritesIn(directory)) recordWrite(file, undefined)
  })
  let nextKey = 0
  /** Resolves to the new key, or to undefined if the write is rejected. */
  const put = async (size: number, priority: WritePriority = 'application'): Promise<string | undefined> => {
    const write = { kind: 'put', key: `key/${nextKey++}`, value: Buffer.alloc(size) } as const
    let bytes = 0
    try {
      bytes = store.quota?.admit([write], () => priority) ?? 0
      await store.commit(always(write))
      return write.key
    } catch (error) {
      if (errorCode(error) !== 'STORE_FULL') throw error
      return undefined
    } finally {
      store.quota?.settle(bytes)
    }
  }
  return {
    put,
    fill: async (size: number, priority?: WritePriority): Promise<string[]> => {
      const keys: string[] = []
      for (let key = await put(size, priority); key !== undefined; key = await put(size, priority)) keys.push(key)
      return keys
    },
    removeAll: (keys: readonly string[]) => store.commit(always(...keys.map(key => remove(key)))),
    missingFor: (added: readonly number[]) => store.quota?.missingFor({ present: [], removed: [], added }),
    restart: async () => {
      await store.close()
      store = await openLmdbStore({ directory })
    },
    assertRoomForHealth: async (message: string) => {
      const { bavail, bsize } = statfsSync(directory)
      t.ok(bavail * bsize > minFreeBytes, `${message}: ${bavail * bsize} bytes are free`)
      t.not(await put(200, 'operation'), undefined, `${message}: a registration is accepted`)
    },
  }
}

const everySecond = (keys: readonly string[]): readonly string[] => keys.filter((_, at) => at % 2 === 0)

void t.test('large values stop before the disk is full, and fit again after their deletion', async t => {
  const { put, fill, removeAll, assertRoomForHealth } = await setUp(t)
  const keys: string[] = []
  while (keys.length < 100) keys.push((await put(small)) ?? '')
  await removeAll(everySecond(keys))
  for (let round = 0; round < 6; round++) {
    const written = await fill(large)
    t.ok(written.length >= 34, `round ${round} wrote ${written.length} values`)
    await assertRoomForHealth(`round ${round}`)
    await removeAll(written)
  }
})

void t.test('scattered free pages are room for values of the deleted size', async t => {
  const { fill, removeAll } = await setUp(t)
  const deleted = everySecond(await fill(small))
  await removeAll(deleted)
  const { length } = await fill(small)
  t.ok(length >= deleted.length - 5, `${length} values replace ${deleted.length}`)
})

void t.test('a restore cannot count on scattered free pages for its large values', async t => {
  const { fill, removeAll, missingFor } = await setUp(t)
  await removeAll(everySecond(await fill(small)))
  t.ok(Number(missingFor(Array(10).fill(large))) > 0)
  t.equal(missingFor(Array(4000).fill(1000)), 0, 'as many bytes fit in small values')
})

void t.test('concurrent writers and restarts do not use up the margin', async t => {
  const { fill, removeAll, restart, assertRoomForHealth } = await setUp(t)
  const keys = await fill(small)
  await removeAll(everySecond(keys))
  for (let round = 0; round < 6; round++) {
    await Promise.all(Array.from({ length: 16 }, () => fill(large)))
    await assertRoomForHealth(`round ${round}`)
    await restart()
  }
  await removeAll(keys.slice(20))
  const { length } = await fill(large)
  t.ok(length >= 10, `${length} values fit after a deletion`)
})

void t.test('a file that has the size of its disk accepts large values after a deletion', async t => {
  const { fill, removeAll, restart } = await setUp(t)
  const keys = await fill(large, 'health')
  await restart()
  await removeAll(keys.slice(0, 2))
  await removeAll(keys.slice(2, 30))
  const { length } = await fill(large)
  t.ok(length >= 24, `${length} values fit`)
})
