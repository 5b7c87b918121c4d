import { readFileSync } from 'node:fs'
import t from 'tap'
import { nextTurn } from '../../../src/lib/async/next-turn.js'
import { openLmdbStore } from '../../../src/store/index.js'
import { dataFile } from '../../../src/store/lmdb/file.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { always, put } from '../suite.js'

void t.test('LMDB writes a batch while the event loop is blocked', async t => {
  const directory = temporaryDirectory(t)
  const store = await openLmdbStore({ directory })
  const isWritten = (): boolean => readFileSync(dataFile(directory)).includes('the value')
  const committed = store.commit(always(put('a', 'the value')))
  // The batch is submitted at the end of this event loop turn.
  await nextTurn()
  const nobody = new Int32Array(new SharedArrayBuffer(4))
  for (const end = Date.now() + 60_000; !isWritten() && Date.now() < end;) Atomics.wait(nobody, 0, 0, 5)
  t.ok(isWritten())
  await committed
  await store.close()
})
