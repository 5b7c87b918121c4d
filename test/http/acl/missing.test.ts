import t from 'tap'
import { recordDnsDenial } from '../../../src/app/acl/acl-denials.js'
import { queryDns } from '../../dns/support/dns-client.js'
import { startDnsOf } from '../access/dns-of.js'
import { serveAcl } from './served.js'

interface Found {
  readonly Tokens: readonly Missing[]
}

interface Missing {
  readonly AccessorID: string
  readonly Refused: readonly { readonly Resource: string; readonly Segment?: string; readonly Count: number }[]
  readonly Rules: string
}

void t.test('/v1/acl/missing returns the rules that a token needs for its denied requests to be allowed', async t => {
  const { ok, call } = await serveAcl(t)
  const { AccessorID: accessor = '', SecretID: secret = '' } = await ok('PUT', '/v1/acl/token', { Description: 'app' })
  const requests: readonly (readonly [method: string, path: string, body?: unknown])[] = [
    ['PUT', '/v1/kv/app/color', 'red'],
    ['GET', '/v1/kv/app/color'],
    ['DELETE', '/v1/kv/app/?recurse'],
    ['PUT', '/v1/session/create', {}],
    ['PUT', '/v1/event/fire/deploy'],
    ['GET', '/v1/operator/raft/configuration'],
    ['PUT', '/v1/catalog/register', { Node: 'n9', Address: '192.0.2.9', Service: { Service: 'web' } }],
  ]
  const statuses = async (): Promise<readonly number[]> => {
    const all: number[] = []
    for (const [method, path, body] of requests) all.push((await call(method, path, body, secret)).status)
    return all
  }
  t.strictSame(
    await statuses(),
    requests.map(() => 403),
  )
  await call('GET', '/v1/kv/app/color', undefined, secret)
  t.equal((await call('GET', '/v1/acl/missing', undefined, secret)).status, 403, 'requires acl:read')

  // Some requests need a second permission, which is checked only after the first is granted.
  for (let round = 0; round < 3; round++) {
    const [missing] = (await ok<Found>('GET', `/v1/acl/missing?accessor=${accessor}`)).Tokens
    if (missing === undefined) break
    if (round === 0) {
      t.match(
        missing.Refused.find(({ Segment }) => Segment === 'app/color'),
        { Resource: 'key' },
      )
      t.notMatch(JSON.stringify(missing), secret)
      t.match(missing.Rules, /^key_prefix "app\/" \{ policy = "write" \}$/m)
      t.notMatch(missing.Rules, 'app/color', 'the prefix rule covers this key')
    }
    await ok('PUT', '/v1/acl/policy', { Name: `p${round}`, Rules: missing.Rules })
    const Policies = Array.from({ length: round + 1 }, (_, i) => ({ Name: `p${i}` }))
    await ok('PUT', `/v1/acl/token/${accessor}`, { Description: 'app', Policies })
    await statuses()
  }
  t.notOk((await statuses()).includes(403), 'no request is denied')
  const [left] = (await ok<Found>('GET', `/v1/acl/missing?accessor=${accessor}`)).Tokens
  t.equal(left, undefined, 'nothing is missing')
})

void t.test('/v1/acl/missing returns the rules that the DNS token needs for services hidden from DNS', async t => {
  const { ok, call, catalog, denials } = await serveAcl(t)
  await call('PUT', '/v1/catalog/register', { Node: 'n9', Address: '192.0.2.9', Service: { Service: 'web' } })
  const { AccessorID: accessor = '', SecretID: secret = '' } = await ok('PUT', '/v1/acl/token', { Description: 'dns' })
  const port = await startDnsOf(t, catalog, () => secret, denials && recordDnsDenial(denials))
  const recordCount = async (): Promise<number> => (await queryDns(port, { name: 'web.service.consul' })).answers.length
  t.equal(await recordCount(), 0)
  const [missing] = (await ok<Found>('GET', `/v1/acl/missing?accessor=${accessor}`)).Tokens
  t.strictSame(missing?.Rules.split('\n').sort(), [
    'node "n9" { policy = "read" }',
    'service "web" { policy = "read" }',
  ])
  await ok('PUT', '/v1/acl/policy', { Name: 'dns', Rules: missing?.Rules })
  await ok('PUT', `/v1/acl/token/${accessor}`, { Description: 'dns', Policies: [{ Name: 'dns' }] })
  t.equal(await recordCount(), 1)
})
