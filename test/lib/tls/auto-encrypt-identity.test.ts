import t from 'tap'
import { systemClock } from '../../../src/lib/async/clock.js'
import { AutoEncryptIdentity } from '../../../src/lib/tls/index.js'
import { testCa } from '../../support/test-ca.js'

void t.test('an auto_encrypt certificate request that fails on one server can still succeed on another', async t => {
  const issuer = testCa()
  const requested: string[] = []
  const identity = new AutoEncryptIdentity(address => {
    requested.push(address)
    if (address === 'down') return Promise.reject(new Error('connection refused'))
    return Promise.resolve({ ...issuer.sign('c1'), servers: issuer.ca, members: issuer.ca })
  }, systemClock)
  const outcomes = await Promise.allSettled(['down', 'down', 's1', 's2'].map(async one => identity.prepare(one)))
  t.strictSame(
    outcomes.map(({ status }) => status),
    ['rejected', 'rejected', 'fulfilled', 'fulfilled'],
  )
  t.strictSame(requested, ['down', 's1'])
})
