import t from 'tap'
import { Catalog, register } from '../../src/catalog/index.js'
import { systemClock } from '../../src/lib/async/clock.js'
import { sliceSize } from '../../src/lib/async/in-slices.js'
import { nextTurn } from '../../src/lib/async/next-turn.js'
import { openMemoryStore, type ChangeBatch, type Store } from '../../src/store/index.js'

const nodeCount = 10 * sliceSize

const addNode = (writer: Catalog, node: string) => writer.execute(register({ node, address: '10.0.0.1' }))

const addNodes = (writer: Catalog) =>
  Promise.all(Array.from({ length: nodeCount }, (_, at) => addNode(writer, `n${at}`)))

/** Returns the node counts that a reader sees in each turn until the catalog has the node `late`. */
async function countsWhileLoading(catalog: Catalog): Promise<readonly number[]> {
  const counts: number[] = []
  while (catalog.nodes.find('late') === undefined && counts.length < 1000) {
    counts.push(catalog.nodes.all().length)
    await nextTurn()
  }
  return counts
}

void t.test('a first load yields to the event loop, exposes nothing early and loses no write', async t => {
  const store = openMemoryStore()
  const writer = await Catalog.open({ store, clock: systemClock })
  await addNodes(writer)
  const watch = store.watch.bind(store)
  store.watch = (after, on) => {
    void addNode(writer, 'late')
    return watch(after, on)
  }
  const catalog = Catalog.openDeferred({ store: Promise.resolve(store), clock: systemClock })
  const held = addNode(catalog, 'held')
  t.strictSame(new Set(await countsWhileLoading(catalog)), new Set([0]))
  await held
  t.equal(catalog.nodes.all().length, nodeCount + 2)
  await store.close()
})

void t.test('a reload serves the previous state until it is complete, loses no change and wakes waiters', async t => {
  const store: Store = openMemoryStore()
  const writer = await Catalog.open({ store, clock: systemClock })
  await addNode(writer, 'first')
  const watchers: ((batch: ChangeBatch) => void)[] = []
  const watch = store.watch.bind(store)
  store.watch = (_after, on) => {
    watchers.push(on)
    return { close: () => undefined }
  }
  const catalog = await Catalog.open({ store, clock: systemClock })
  const woken = catalog.wait(catalog.nodes.topics.one('late'), catalog.revision, 10_000)
  await addNodes(writer)
  const { revision, entries } = await store.load()
  for (const on of watchers) {
    on({ revision, entries, changes: entries.map(entry => ({ kind: 'put', entry })) })
    watch(revision, on)
  }
  const [counts] = await Promise.all([countsWhileLoading(catalog), addNode(writer, 'late')])
  t.ok(counts.length > 1)
  t.strictSame(new Set(counts), new Set([1]))
  t.equal(catalog.nodes.all().length, nodeCount + 2)
  t.equal(catalog.revision, writer.revision)
  t.equal(await woken, true)
  await store.close()
})
