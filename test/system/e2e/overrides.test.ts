import path from 'node:path'
import t from 'tap'
import { startAgent, writeConf } from '../../support/agent-process.js'
import { muster } from '../../support/muster.js'
import { until } from '../../support/until.js'

const root = 'c0ffee00-0000-4000-8000-000000000001'
const shopper = 'c0ffee00-0000-4000-8000-000000000002'

void t.test('the API and the CLI report overrides to those who may read them, until the files are final', async t => {
  const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: root } }
  const conf = {
    'agent.json': { acl },
    'overrides.json': { reject_api_overrides: false },
    'web.json': { service: { name: 'web', port: 80 } },
    'disk.json': { check: { name: 'disk', ttl: '1h', status: 'passing' } },
    'shop.json': { service: { name: 'shop', port: 81 } },
  }
  const agent = await startAgent(t, { conf })
  const run = (...args: string[]) => muster(args, { agent, env: { CONSUL_HTTP_TOKEN: root } })
  const put = (target: string, body = {}) =>
    agent.api(target, { method: 'PUT', headers: { 'X-Consul-Token': root }, body: JSON.stringify(body) })
  const get = async (target: string, token = root): Promise<unknown> =>
    (await agent.api(target, { headers: { 'X-Consul-Token': token } })).json()
  await run('acl', 'agent-tokens')
  await put('/v1/acl/policy', {
    Name: 'shop',
    Rules: 'agent_prefix "" { policy = "read" } service "shop" { policy = "read" }',
  })
  await put('/v1/acl/token', { SecretID: shopper, Policies: [{ Name: 'shop' }] })

  t.equal((await put('/v1/agent/service/deregister/web')).status, 200)
  t.equal((await put('/v1/agent/service/register', { Name: 'shop', Port: 99 })).status, 200)
  const web =
    /service "web" \(.*web\.json:\d\) is overridden: a client deregistered it .* at \d\d:.*"muster reload" restores/
  const shop = /service "shop" \(.*shop\.json:\d\) is overridden: a client replaced it/
  for (const pattern of [web, shop]) t.match(await run('services'), { code: 0, err: pattern })
  t.match(await run('explain', 'web'), { code: 2, out: web })
  t.match(await run('explain', 'shop'), { code: 0, out: shop })
  t.notMatch((await run('explain', 'shop')).out, web)
  t.match(await muster(['explain', 'web'], { agent }), { out: web }, 'root needs no token')
  const problem = { Code: 'config-overridden', Severity: 'warning', Line: Number, Since: String, Remedy: /reload/ }
  t.match(await get('/v1/agent/problems'), [
    { ...problem, File: /web\.json$/ },
    { ...problem, File: /shop\.json$/ },
  ])
  await put('/v1/agent/check/deregister/disk')
  t.match(await get('/v1/agent/sync', shopper), { NodeAddress: /^$/ }, 'the address requires node:read')
  for (const target of ['/v1/agent/overrides', '/v1/agent/problems']) {
    const seen = JSON.stringify(await get(target, shopper))
    t.strictSame([seen.includes('shop.json'), /web|disk/.test(seen)], [true, false], target)
  }

  writeConf(path.join(agent.conf, 'overrides.json'), {})
  await until('all are restored', async () => (await run('services')).err === '')
  t.match(await get('/v1/agent/services'), { web: { Port: 80 }, shop: { Port: 81 } })
  const rejected = await put('/v1/agent/service/deregister/web')
  t.match([rejected.status, await rejected.text()], [409, /^the service "web" is declared at .*web\.json:\d: change/])
  await until('the rejection is logged', () => /request rejected: .*deregister\/web.*status=409/.test(agent.output()))
  t.match(await run('services', 'register', path.join(agent.conf, 'web.json')), { code: 0 }, 'an equal registration')
  const { shop: read } = (await get('/v1/agent/services')) as { shop: object }
  t.equal((await put('/v1/agent/service/register', read)).status, 200, 'what a client has read')
})
