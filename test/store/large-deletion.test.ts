import t from 'tap'
import { mapping, runAtOnce } from '../../src/lib/async/in-slices.js'
import { evaluateBatch } from '../../src/store/evaluate-batch.js'
import { openMemoryStore, revision, type ChangeBatch } from '../../src/store/index.js'
import { always, put } from './suite.js'

const keys = Array.from({ length: 20_000 }, (_, at) => `tree/${at}`)
const deletion = always({ kind: 'delete-range', from: 'tree/', to: 'tree0' })

t.test('the evaluation of a large deletion yields', async t => {
  const state = { created: revision(2), modified: revision(2), lease: undefined }
  const work = evaluateBatch([{ kind: 'transaction', transaction: deletion }], {
    revision: revision(2),
    key: () => state,
    keysBetween: () => mapping(keys, key => key, Infinity),
    isLeaseAlive: () => false,
    keysOfLease: () => [],
  })
  t.equal(work.next().done, false)
  t.equal(runAtOnce(work).changes.length, keys.length)
})

t.test('watchers get a large deletion in one batch, and a write during its slices follows it', async t => {
  const store = openMemoryStore()
  t.teardown(() => store.close())
  await Promise.all(keys.map(key => store.commit(always(put(key)))))
  const batches: ChangeBatch[] = []
  store.watch(await store.barrier(), batch => batches.push(batch))

  const deleted = store.commit(deletion)
  await new Promise(resolve => setImmediate(resolve))
  await Promise.all([deleted, store.commit(always(put('tree/7')))])

  t.equal(batches[0]?.changes.filter(({ kind }) => kind === 'delete').length, keys.length)
  t.strictSame(
    (await store.load()).entries.map(({ key }) => key),
    ['tree/7'],
  )
})
