import t from 'tap'
import { kvAcquire, kvDelete, kvPut, kvRelease } from '../../../src/catalog/index.js'
import { runAtOnce, sliceSize } from '../../../src/lib/async/in-slices.js'
import { addSession, kvData, openCatalog } from '../samples.js'

t.test('a tree that is read in slices shows one revision, whatever is written in between', async t => {
  const { catalog } = await openCatalog(t)
  const session = await addSession(catalog)
  const keys = Array.from({ length: 2 * sliceSize }, (_, at) => `a/${at}`)
  await Promise.all([...keys, 'a/w', 'a/x', 'a/y', 'b'].map(key => catalog.execute(kvPut(kvData(key)))))
  await catalog.execute(kvAcquire(kvData('a/z'), session))
  const before = [...catalog.kv.below('a/')]

  const work = catalog.kv.captureBelow('a/')
  t.notOk(work.next().done)
  for (const command of [
    kvPut(kvData('a/w', 'second')),
    kvPut(kvData('a/w', 'third')),
    kvDelete('a/x'),
    kvPut(kvData('a/new')),
    kvAcquire(kvData('a/y'), session),
    kvRelease(kvData('a/z'), session),
  ])
    await catalog.execute(command)
  t.strictSame(
    runAtOnce(work)
      .slice(-5)
      .map(entry => entry.decode()),
    before.slice(-5),
  )
})
