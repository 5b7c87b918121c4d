import t from 'tap'
import { Mutex } from '../../src/cli/lock/mutex.js'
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

void t.test('the cleanup of a lock does not delete a key that has since become an ordinary one', async t => {
  const methods: string[] = []
  const request = async (method: string) => {
    methods.push(method)
    return { status: 200, headers: {}, body: JSON.stringify([{ Key: 'job/.lock', Flags: 0, ModifyIndex: 1 }]) }
  }
  await t.rejects(new Mutex({ request } as never, 'job', 's').cleanup(), { code: 'LOCK_FOREIGN' })
  t.strictSame(methods, ['GET'])
})
