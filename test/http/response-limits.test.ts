import t from 'tap'
import { kvPut, register } from '../../src/catalog/index.js'
import { BodySerializer, jsonList } from '../../src/http/response/body-serializer.js'
import { layoutJson } from '../../src/http/response/json-layout.js'
import { StreamMemory } from '../../src/http/response/stream-memory.js'
import { QueueMemory } from '../../src/http/response/work-queue.js'
import { systemClock } from '../../src/lib/async/clock.js'
import fc from '../support/fast-check.js'
import { until } from '../support/until.js'
import { openStream } from './support/open-stream.js'
import { serve, type Served } from './support/serve.js'
import { client, server } from './support/server-and-client.js'
import { settingsWith } from './support/settings.js'

const { limits } = settingsWith()
const mebibyte = 1024 * 1024
const requester = { client: undefined, isClientWaiting: () => true }

async function fill({ catalog }: Served, keys: number, bytes: number): Promise<void> {
  for (let i = 0; i < keys; i++) await catalog.execute(kvPut({ key: `a/${i}`, value: Buffer.alloc(bytes), flags: 0n }))
}

const times = (count: number, op: object): readonly object[] => Array.from({ length: count }, () => op)

void t.test('a transaction whose results exceed the response size limit is rejected and not applied', async t => {
  const served = await serve(t)
  await fill(served, 4, 500_000)
  const tree = { KV: { Verb: 'get-tree', Key: 'a/' } }
  for (const ops of [times(64, tree), [{ KV: { Verb: 'set', Key: 'b' } }, ...times(63, tree)]]) {
    const { status, body } = await served.put('/v1/txn', ops)
    t.strictSame(
      [status, body],
      [413, 'Transaction response too large, max size: 67108864 bytes (limits.txn_max_response_bytes).'],
    )
  }
  t.equal(served.catalog.kv.get('b'), undefined)
  t.equal(((await served.put('/v1/txn', times(2, tree))).json() as { Results: unknown[] }).Results.length, 8)
})

void t.test('every transaction verb that returns an entry counts toward the response size limit', async t => {
  const served = await serve(t, { limits: { ...limits, txnMaxResponseBytes: 20_000 } })
  const text = 'x'.repeat(500)
  await fill(served, 1, 500)
  const entries = { service: { name: 'web', tags: [text] }, checks: [{ name: 'up', output: text }] }
  await served.catalog.execute(register({ node: 'n', address: '192.0.2.1', meta: { text }, ...entries }))
  for (const op of [
    { KV: { Verb: 'get', Key: 'a/0' } },
    { Node: { Verb: 'get', Node: { Node: 'n' } } },
    { Service: { Verb: 'get', Node: 'n', Service: { ID: 'web' } } },
    { Check: { Verb: 'get', Check: { Node: 'n', CheckID: 'up' } } },
  ]) {
    const statuses = await Promise.all([8, 64].map(async n => (await served.put('/v1/txn', times(n, op))).status))
    t.strictSame(statuses, [200, 413], Object.keys(op).join())
  }
})

void t.test('a response over http_max_response_bytes gets 413, even if only ?pretty makes it too large', async t => {
  const served = await serve(t, { limits: { ...limits, httpMaxResponseBytes: 10_000 } })
  await fill(served, 100, 1)
  t.equal((await served.get('/v1/kv/a?recurse')).status, 200)
  t.equal((await served.get('/v1/kv/a?recurse&pretty')).status, 413)
  await fill(served, 100, 100)
  await served.put('/v1/catalog/register', {
    Node: 'n',
    Address: '192.0.2.1',
    Service: { Service: 'web', Tags: ['x'.repeat(10_000)] },
  })
  await served.put('/v1/query', { Name: 'web', Service: { Service: 'web' } }, { method: 'POST' })
  for (const path of [
    'kv/a?recurse',
    'health/service/web',
    'catalog/node/n',
    'internal/ui/nodes',
    'query/web/execute',
  ]) {
    const { status, body } = await served.get(`/v1/${path}`)
    t.equal(status, 413, path)
    t.match(body, 'max size: 10000 bytes (limits.http_max_response_bytes)')
  }
})

void t.test('large JSON lists are serialized one at a time, and only up to the response size limit', async t => {
  const serializer = new BodySerializer(new QueueMemory(systemClock))
  let serialized = ''
  const item = `"${'x'.repeat(mebibyte)}"`
  const list = (name: string) => jsonList(times(1000, {}), () => ((serialized += name), item))
  const format = { pretty: false, maxBytes: 10 * mebibyte }
  const both = [serializer.serialize(list('a'), format, requester), serializer.serialize(list('b'), format, requester)]
  t.match(serializer.serialize(jsonList([1], String), format, requester), { status: 200 }, 'a small body does not wait')
  for (const built of both) t.equal((await built).status, 413)
  // Before it waits, the second list is serialized far enough to find that it is large.
  t.match(serialized, /^a+ba*b{10}$/)
  t.equal(serialized.replaceAll('b', '').length, 10)
})

void t.test('the event loop runs while a large body is built, also with ?pretty', async t => {
  const items = times(100_000, { key: 'x'.repeat(100) })
  const compact = { status: 200, type: 'application/json', bytes: Buffer.from(JSON.stringify(items)) }
  for (const [content, pretty] of [
    [jsonList(items, one => JSON.stringify(one)), false],
    [compact, true],
  ] as const) {
    const built = new BodySerializer(new QueueMemory(systemClock)).serialize(
      content,
      { pretty, maxBytes: Infinity },
      requester,
    )
    t.ok(built instanceof Promise)
    t.ok((await built).bytes.toString() === (pretty ? `${JSON.stringify(items, null, 4)}\n` : JSON.stringify(items)))
  }
})

void t.test('?pretty output matches that of JSON.stringify', async t => {
  const property = fc.property(
    fc.jsonValue({ stringUnit: fc.constantFrom('\\', '"', '{', ',', 'é', 'x'.repeat(70)) }),
    value => {
      return layoutJson(Buffer.from(JSON.stringify(value))).toString() === `${JSON.stringify(value, null, 4)}\n`
    },
  )
  t.doesNotThrow(() => {
    fc.assert(property, { numRuns: 300 })
  })
})

for (const role of ['a server', 'a client agent'])
  void t.test(`/v1/agent/stream sends 413 for a response over its size limit, on ${role}`, async t => {
    const upstream = await server(t)
    const value = Buffer.alloc(64 * mebibyte + 1)
    await upstream.catalog.execute(kvPut({ key: 'large', value, flags: 0n }))
    const agent = role === 'a server' ? upstream : await client(t, [upstream.address])
    const { events } = openStream(t, agent, ['/v1/kv/large?raw', '/v1/kv/large?raw', '/v1/kv/large?keys'])
    await until('every watch has a response', () => events.length === 3)
    const tooLarge = '413 Response (67108865 bytes) too large, max size for one stream: 67108864 bytes.'
    t.strictSame(events.map(({ status, body }) => `${status} ${body}`).sort(), ['200 ["large"]', tooLarge, tooLarge])
  })

void t.test('/v1/agent/stream memory is limited per stream and per agent, and is freed on close', async t => {
  const memory = new StreamMemory()
  const first = memory.open()
  const second = memory.open()
  const third = memory.open()
  for (const share of [first, first, second]) share.reserve(0, 64 * mebibyte)
  t.throws(() => {
    first.reserve(1, mebibyte)
  }, /max size for one stream/)
  const grow = (): void => {
    third.reserve(0, mebibyte)
  }
  t.throws(grow, /max size for all streams/)
  first.release()
  t.doesNotThrow(grow)
})
