import t from 'tap'
import { startApiStub } from '../../support/api-stub.js'
import { commandLine } from '../../support/command-line.js'

const read = ['catalog', 'datacenters']

t.test('a read is repeated if the agent closes a reused connection, but not if it closes a new one', async t => {
  const responses = [{ body: ['dc1'] }, { hangsUp: true }, { body: ['dc2'] }]
  const stub = await startApiStub(t, { 'GET /v1/catalog/datacenters': () => responses.shift() ?? { hangsUp: true } })
  t.match(await commandLine(read, stub), { code: 0, out: 'dc1' })
  t.match(await commandLine(read, stub), { code: 0, out: 'dc2' })
  t.match(await commandLine(read, stub), { code: 1, err: /cannot be reached/ })
  t.equal(stub.requests.length, 5)
})

t.test('a write is not repeated, because the agent may have applied it', async t => {
  const stub = await startApiStub(t, {
    'GET /v1/catalog/datacenters': { body: ['dc1'] },
    'PUT /v1/kv/a': { hangsUp: true },
  })
  await commandLine(read, stub)
  t.match(await commandLine(['kv', 'put', 'a', '1'], stub), { code: 1, err: /cannot be reached/ })
  t.equal(stub.requests.filter(request => request.startsWith('PUT')).length, 1)
})
