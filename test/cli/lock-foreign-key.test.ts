import t from 'tap'
import { startApiStub } from '../support/api-stub.js'
import { commandLine } from '../support/command-line.js'

void t.test('muster lock neither overwrites nor deletes a key that is not a lock', async t => {
  const pair = { Key: 'job/.lock', Value: 'eA==', Flags: 0, LockIndex: 0, CreateIndex: 1, ModifyIndex: 1 }
  const { port, requests } = await startApiStub(t, {
    'PUT /v1/session/create': { body: { ID: 's' } },
    'PUT /v1/session/destroy/s': { body: true },
    'GET /v1/kv/job%2F.lock': { body: [pair] },
  })
  const { code, err } = await commandLine(['lock', 'job', 'true'], { port })
  t.equal(code, 1)
  t.match(err, /Existing key does not match/)
  t.notMatch(requests.join('\n'), /^(?:PUT|DELETE) \S*\.lock/m)
})
