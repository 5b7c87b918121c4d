import t from 'tap'
import { assertAddresses } from '../../../src/setup/enrollment/join-arguments.js'
import { testKeys } from '../../support/identity.js'

const token = 'c0ffee00-0000-4000-8000-000000000001'

void t.test('a single word after the join token must be the name of a host', async t => {
  const resolve = async (host: string) => {
    if (host !== 'server1') throw Object.assign(new Error('no such host'), { code: 'ENOTFOUND' })
    return [{ address: '192.0.2.1', family: 4 }]
  }
  await t.resolves(assertAddresses(['server1', 'later.example.com', 'server2:8301', '192.0.2.1', '::1'], resolve))
  await t.rejects(assertAddresses(['server1', 'thanks'], resolve), { message: /^"thanks" .* no host has that name$/ })
})

void t.test('a token or a key after the join token is neither resolved nor quoted', async t => {
  const resolve = t.captureFn(async () => [])
  for (const secret of [token, testKeys.one])
    await t.rejects(assertAddresses([secret], resolve), { message: /^an argument that looks like a token or a key is/ })
  t.equal(resolve.calls.length, 0)
})
