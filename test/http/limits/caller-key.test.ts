import t from 'tap'
import { callerKey, callerKeyOf, describeCaller } from '../../../src/http/limits/caller-key.js'
import { MusterError } from '../../../src/lib/errors.js'
import { unrestrictedCaller } from '../../../src/policy/index.js'

void t.test('a caller has the same key wherever it puts its token', async t => {
  const keys = [
    callerKeyOf('10.0.0.1', '/v1/kv/a?raw&token=secret', []),
    callerKeyOf('10.0.0.1', '/v1/kv/a', ['X-Consul-Token', 'secret']),
    callerKeyOf('10.0.0.1', '/v1/kv/a', ['Authorization', 'Bearer secret']),
  ]
  t.strictSame([...new Set(keys)], [callerKey('10.0.0.1', 'secret')])
})

void t.test('the description of a caller never contains its secret', async t => {
  const of = (secret: string) => {
    if (secret === 'known') return { ...unrestrictedCaller, token: { accessor: 'a1' } }
    if (secret === 'uncached') return Promise.reject(new Error('no server'))
    throw new MusterError('ACL_NOT_FOUND', 'ACL not found')
  }
  for (const [key, enforced, expected] of [
    [callerKey('10.0.0.1', 'known'), true, '10.0.0.1 with token a1'],
    [callerKey('10.0.0.1', 'known'), false, '10.0.0.1'],
    [callerKey('10.0.0.1', 'uncached'), true, '10.0.0.1 with an unknown token'],
    [callerKey('10.0.0.1', 'deleted\nsecret'), true, '10.0.0.1 with an unknown token'],
    [callerKey(undefined, ''), true, 'this host without a token'],
    ['the sync of this agent', true, 'the sync of this agent'],
  ] as const)
    t.equal(describeCaller(key, { enforced, of }), expected)
})
