import t from 'tap'
import { nextTurn } from '../../src/common/next-turn.js'
import { openLmdbStore } from '../../src/store/index.js'
import { newestTransaction } from '../../src/store/lmdb-check.js'
import { dataFile } from '../../src/store/lmdb-file.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { always, put } from './suite.js'

void t.test('a group is written while the event loop is busy with something else', async t => {
  const directory = temporaryDirectory(t)
  const store = await openLmdbStore({ directory })
  const newest = (): number => newestTransaction(dataFile(directory)) ?? 0
  const before = newest()
  const committed = store.commit(always(put('a')))
  // The group is gathered until here.
  await nextTurn()
  const nobody = new Int32Array(new SharedArrayBuffer(4))
  for (const end = Date.now() + 60_000; newest() <= before && Date.now() < end;) Atomics.wait(nobody, 0, 0, 5)
  t.equal(newest(), before + 1)
  await committed
  await store.close()
})
