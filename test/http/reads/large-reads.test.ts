import t, { type Test } from 'tap'
import { kvPut } from '../../../src/catalog/index.js'
import { createFilterWork, ItemFilter } from '../../../src/http/reads/item-filter.js'
import { BodySerializer, jsonList } from '../../../src/http/response/body-serializer.js'
import { itemBytes, QueueMemory } from '../../../src/http/response/work-queue.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { until } from '../../support/until.js'
import { ids, startWorld } from '../access/world.js'
import { serve, type Served } from '../support/serve.js'
import { client, server } from '../support/server-and-client.js'

const tree = '/v1/kv/a/?recurse'
const getTree = { KV: { Verb: 'get-tree', Key: 'a/' } }
const busy = 'too many large responses are waiting to be built; try again'

const set = ({ catalog }: Served, value: string) =>
  catalog.execute(kvPut({ key: 'a/key', value: Buffer.from(value), flags: 0n }))

const valuesOf = (entries: unknown): string => (entries as { Value: string }[]).map(({ Value }) => atob(Value)).join()

/** Makes every read of a tree last until `isHeld` is false, and counts those that have started and ended. */
function holdTrees(t: Test, { catalog: { kv } }: Served) {
  const state = { isHeld: true, started: 0, ended: 0 }
  const capture = kv.captureBelow.bind(kv)
  kv.captureBelow = function* (prefix) {
    state.started++
    try {
      const entries = yield* capture(prefix)
      while (state.isHeld) yield
      return entries
    } finally {
      state.ended++
    }
  }
  t.teardown(() => (state.isHeld = false))
  return state
}

/** Sends a request, and returns a function that disconnects it. */
function abandonable({ get }: Served, path: string, body?: unknown): () => void {
  const controller = new AbortController()
  get(path, { signal: controller.signal, ...(body !== undefined && { method: 'PUT', body }) }).catch(() => undefined)
  return () => {
    controller.abort()
  }
}

const untilReceived = ({ metrics }: Served, count: number) =>
  until(`${count} requests have arrived`, () => metrics.now('http.requests') === count)

for (const role of ['a server', 'a client agent'])
  void t.test(`running and queued reads end when their clients leave ${role}`, async t => {
    const upstream = await server(t)
    const agent = role === 'a server' ? upstream : await client(t, [upstream.address])
    const trees = holdTrees(t, upstream)
    const leaves = [tree, `${tree}&pretty`].map(path => abandonable(agent, path))
    leaves.push(abandonable(agent, '/v1/txn', [getTree]))
    await until('all have started', () => trees.started === 3)
    for (const leave of leaves) leave()
    await until('all have ended', () => trees.ended === 3)
    t.equal((await agent.get('/v1/kv/a/?keys')).status, 404)
  })

void t.test('a client still gets its response when the one that started the shared read has left', async t => {
  const served = await serve(t)
  await set(served, 'one')
  const trees = holdTrees(t, served)
  const leave = abandonable(served, tree)
  await untilReceived(served, 1)
  const reply = served.get(tree)
  await untilReceived(served, 2)
  leave()
  await until('the first has left', () => served.metrics.now('http.connections') === 1)
  trees.isHeld = false
  t.strictSame([valuesOf((await reply).json()), trees.started], ['one', 1])
})

void t.test('the readers of a changing tree share the next build, which has the latest data', async t => {
  const served = await serve(t)
  const trees = holdTrees(t, served)
  const replies = []
  for (const count of [1, 2, 3, 4]) {
    await set(served, String(count))
    replies.push(served.get(tree))
    await untilReceived(served, count)
  }
  trees.isHeld = false
  const values = (await Promise.all(replies)).map(reply => valuesOf(reply.json()))
  t.strictSame([values, trees.started], [['1', '4', '4', '4'], 2])
})

void t.test('a token that is deleted while it waits for the next build gets no newer data', async t => {
  const world = await startWorld(t)
  const secret = await world.holder('key_prefix "" { policy = "read" }')
  const trees = holdTrees(t, world)
  const before = world.metrics.now('http.requests') ?? 0
  const replies = []
  for (const count of [1, 2]) {
    await set(world, String(count))
    replies.push(world.get(tree, { headers: { 'X-Consul-Token': secret } }))
    await untilReceived(world, before + count)
  }
  const accessor = world.catalog.tokens.withSecret(secret)?.accessor ?? ''
  await world.get(`/v1/acl/token/${accessor}`, { method: 'DELETE', headers: { 'X-Consul-Token': ids.manager } })
  trees.isHeld = false
  t.strictSame(
    (await Promise.all(replies)).map(({ status }) => status),
    [200, 403],
  )
})

void t.test('a large read is completed during a shutdown', async t => {
  const served = await serve(t)
  await set(served, 'one')
  const trees = holdTrees(t, served)
  const reply = served.get(tree)
  await untilReceived(served, 1)
  const closed = served.server.close()
  trees.isHeld = false
  t.equal(valuesOf((await reply).json()), 'one')
  await closed
})

void t.test('a read that does not fit into the queue gets 503, and its transaction is not applied', async t => {
  const served = await serve(t, {}, { maxQueuedBytes: 2 * itemBytes.capturedKey })
  await set(served, 'one')
  const trees = holdTrees(t, served)
  const admitted = [served.get(tree), served.get(`${tree}&pretty`)]
  await untilReceived(served, 2)
  const write = [{ KV: { Verb: 'set', Key: 'b' } }, getTree]
  for (const { status, body, headers } of [
    await served.get('/v1/kv/a?recurse'),
    await served.put('/v1/txn', [getTree]),
    await served.put('/v1/txn', write),
  ])
    t.strictSame([status, body, headers['retry-after']], [503, busy, '1'])
  t.strictSame([served.catalog.kv.get('b'), trees.ended], [undefined, 2])
  t.equal((await served.get('/v1/kv/a/key?raw')).body, 'one', 'a small read does not need the queue')
  trees.isHeld = false
  for (const reply of admitted) t.equal(valuesOf((await reply).json()), 'one')
  t.equal((await served.put('/v1/txn', write)).status, 200)
})

void t.test('serializing stops when nobody waits, and one address cannot fill the queue', async t => {
  const items = Array.from({ length: 1000 }, () => `"${'x'.repeat(300_000)}"`)
  const memory = new QueueMemory(systemClock, 4 * items.length * itemBytes.reference)
  const serializer = new BodySerializer(memory)
  let isWaiting = true
  let serialized = 0
  const serialize = async (address: string) =>
    serializer.serialize(
      jsonList(items, item => (serialized++, item)),
      { pretty: false, maxBytes: Infinity },
      { client: address, isClientWaiting: () => isWaiting },
    )
  const filter = new ItemFilter('Name == a', 'check', createFilterWork(memory))
  const results = Promise.allSettled([
    ...['a', 'a', 'a', 'a', 'b'].map(serialize),
    filter.apply([...items, ...items], Object, () => true),
  ])
  const before = serialized
  isWaiting = false
  const gone = 'no client is waiting for the response'
  t.strictSame(
    (await results).map(result => result.status === 'rejected' && (result.reason as Error).message),
    [gone, gone, gone, busy, gone, busy],
  )
  t.equal(serialized, before)
})
