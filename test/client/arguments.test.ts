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
  for (const value of [undefined, 1, true, new Uint8Array([97]).buffer]) await client.kv.put('n', untyped(value))
  t.strictSame(
    stub.requests.map(line => line.split(' ')[2]),
    [undefined, '1', 'true', 'a'],
  )
  t.match(warnings.join('\n'), /^.*an empty value.*\n.*String\(value\).*$/)
})

t.test('the client library warns about the options that its constructor ignores', async t => {
  const calls = t.capture(process, 'emitWarning')
  for (const options of ['127.0.0.1:18500', { host: '127.0.0.1', port: 18_500 }])
    t.doesNotThrow(() => new Client(untyped(options)))
  t.match(calls.args(), [[/only from an object: \{ address/], [/no option "host"/]])
})

t.test('an invalid name or option is an error in a client library lookup, and a warning in a watch', async t => {
  const { client, warnings } = recordingClient((await startApiStub(t, {})).port)
  for (const [name, options, message] of [
    [undefined, {}, /name of a service/],
    ['web.service.consul', {}, /not a DNS name/],
    ['web', { tags: ['a'] }, /no option "tags"/],
    ['web', { tag: ['a', 'b'] }, /one tag/],
  ] as const) {
    await t.rejects(client.lookup(untyped(name), untyped(options)), { name: 'TypeError', message })
    client.service(untyped(name), untyped(options))
    t.match(warnings.pop(), message)
  }
  client.service('billing.service')
  t.strictSame(warnings, [], 'a service name may have dots')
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
