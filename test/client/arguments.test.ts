import t from 'tap'
import { Client } from '../../client/src/index.js'
import { startApiStub } from '../support/api-stub.js'
import { recordingClient } from './recording-client.js'

/** An argument that only plain JavaScript can pass. */
const untyped = (value: unknown): never => value as never

t.test('the client library rejects a KV value that would be lost, and warns once about a converted value', async t => {
  const stub = await startApiStub(t, { 'PUT /v1/kv/n': { body: true } })
  const { client, warnings } = recordingClient(stub.port)
  for (const value of [{ a: 1 }, [{}], Promise.resolve('')])
    await t.rejects(client.kv.put('n', untyped(value)), /JSON.stringify/)
  await t.rejects(client.kv.put('n', untyped(undefined)), /found undefined/)
  for (const value of [null, 1, true, new Uint8Array([97]).buffer]) await client.kv.put('n', untyped(value))
  t.strictSame(
    stub.requests.map(line => line.split(' ')[2]),
    [undefined, '1', 'true', 'a'],
  )
  t.match(warnings.join('\n'), /^.*an empty value.*\n.*String\(value\).*$/)
})

t.test('a misspelled option throws in every call but fetch', async t => {
  const stub = await startApiStub(t, {})
  const { client } = recordingClient(stub.port)
  const options = untyped({ typo: undefined })
  for (const call of [
    () => new Client(options),
    () => new Client({ serviceTls: options }),
    () => client.register({ name: 'web' }, options),
    () => client.heartbeat('web', options),
    () => client.connect('web', options),
    () => client.lookup('web', options),
    () => client.service('web', options),
    () => client.lock('a', options),
    ...(['get', 'list', 'watch', 'delete', 'deletePrefix'] as const).map(name => () => client.kv[name]('a', options)),
    () => client.kv.put('a', '', options),
  ])
    await t.rejects(async (): Promise<unknown> => call(), { name: 'TypeError', message: /no option "typo"/ })
  t.throws(() => new Client(untyped('127.0.0.1:18500')), /only from an object: \{ address/)
  t.strictSame(stub.requests, [])
})

t.test('an invalid name or option is an error in a client library lookup and watch', async t => {
  const { client, warnings } = recordingClient((await startApiStub(t, {})).port)
  for (const [name, options, message] of [
    [undefined, {}, /name of a service/],
    ['web.service.consul', {}, /not a DNS name/],
    ['web', { tags: ['a'] }, /no option "tags"/],
    ['web', { tag: ['a', 'b'] }, /one tag/],
  ] as const) {
    await t.rejects(client.lookup(untyped(name), untyped(options)), { name: 'TypeError', message })
    t.throws(() => client.service(untyped(name), untyped(options)), { name: 'TypeError', message })
  }
  client.service('billing.service')
  t.strictSame(warnings, [], 'a service name may have dots')
})

t.test('the client library reads a duration as seconds, or as in a config file', async t => {
  const stub = await startApiStub(t, { 'PUT /v1/agent/service/register': {} })
  const { client } = recordingClient(stub.port)
  const check = { tcp: 'a:1', interval: '10', timeout: '500ms', deregisterAfter: '1h10m' }
  await (await client.register({ name: 'web', check })).deregister()
  t.match(stub.requests[0], '"Interval":"10s","Timeout":"0.5s","DeregisterCriticalServiceAfter":"4200s"')
  for (const ttl of ['', '1d', '10 s', 'x10s', true])
    await t.rejects(client.lock('a', { ttl: untyped(ttl) }), /"ttl" must/)
})

t.test('a client library call throws if its result would be wrong, and otherwise warns', async t => {
  const stub = await startApiStub(t, { 'PUT /v1/kv/1': { body: true } })
  const { client, warnings } = recordingClient(stub.port)
  for (const call of [
    () => client.kv.put('a', '', untyped({ CAS: 0 })),
    () => client.kv.delete('a', untyped({ recurse: true })),
    () => client.kv.get(untyped(undefined)),
    () => client.lock('a', { value: untyped({}) }),
    () => client.register({ name: 'web', check: untyped(() => true) }),
  ])
    await t.rejects(async (): Promise<unknown> => call(), { name: 'TypeError' })
  t.strictSame(stub.requests, [])
  t.equal(await client.kv.put(untyped(1), ''), true)
  client.kv.watch('a', { stale: untyped('false') })
  t.match(warnings, [/"stale" .* counts as true/])
})

t.test('the client library accepts a URL, treats null as unset, and can read stale keys', async t => {
  const missing = { status: 404, headers: { 'X-Consul-Index': '1' } }
  const stub = await startApiStub(t, { 'GET /v1/kv/a': missing, 'GET /v1/health/service/web': { body: [] } })
  const client = new Client({ address: new URL(`http://127.0.0.1:${stub.port}`), token: untyped(null) })
  await client.lookup('web', untyped({ tag: null, datacenter: null }))
  await client.kv.get('a', { stale: true })
  await client.kv.list('a', { stale: true })
  await client.kv.watch('a', { stale: true })[Symbol.asyncIterator]().next()
  await client.kv.get('a')
  t.match(stub.requests, [/web\?stale=$/, /stale/, /stale/, /stale/, /kv\/a$/])
  t.equal(stub.headers[0]?.['x-consul-token'], undefined)
})

t.test('the client library does not register a service with an invalid port', async t => {
  const { client } = recordingClient((await startApiStub(t, {})).port)
  for (const port of [Number.NaN, -1, 65_536]) await t.rejects(client.register({ name: 'web', port }), /"port" must/)
})

t.test('the client library registers weights with the defaults of a config file', async t => {
  const stub = await startApiStub(t, { 'PUT /v1/agent/service/register': {} })
  const { client } = recordingClient(stub.port)
  await (await client.register({ name: 'web', weights: { passing: 5 } })).deregister()
  t.match(stub.requests[0], '"Weights":{"Passing":5,"Warning":1}')
  for (const weights of [5, { Passing: 5 }, { warning: Number.NaN }])
    await t.rejects(client.register({ name: 'web', weights: untyped(weights) }), TypeError)
})
