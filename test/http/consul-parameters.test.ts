import { generateKeyPairSync } from 'node:crypto'
import { SignJWT } from 'jose'
import t from 'tap'
import { master, serveAcl } from './acl/served.js'
import { operations } from './support/registered.js'

/** The query parameters in Consul 1.21's API documentation, other than those of blocking queries and consistency. */
const documented: Readonly<Record<string, string>> = {
  'GET /v1/acl/replication': 'dc',
  'POST /v1/acl/login': 'ns',
  'GET /v1/acl/tokens': 'policy role servicename authmethod authmethod-ns ns partition',
  'PUT /v1/acl/token': 'ns',
  'GET /v1/acl/token/*': 'expanded ns',
  'PUT /v1/acl/token/*': 'ns',
  'PUT /v1/acl/token/*/clone': 'ns',
  'DELETE /v1/acl/token/*': 'ns',
  'GET /v1/acl/policies': 'ns partition',
  'PUT /v1/acl/policy': 'ns',
  'GET /v1/acl/policy/*': 'ns',
  'GET /v1/acl/policy/name/*': 'ns',
  'DELETE /v1/acl/policy/*': 'ns',
  'GET /v1/acl/roles': 'policy ns partition',
  'PUT /v1/acl/role': 'ns',
  'GET /v1/acl/role/*': 'ns',
  'GET /v1/acl/role/name/*': 'ns',
  'DELETE /v1/acl/role/*': 'ns',
  'GET /v1/acl/auth-methods': 'ns',
  'GET /v1/acl/auth-method/*': 'ns',
  'DELETE /v1/acl/auth-method/*': 'ns',
  'GET /v1/acl/binding-rules': 'authmethod ns',
  'GET /v1/acl/binding-rule/*': 'ns',
  'DELETE /v1/acl/binding-rule/*': 'ns',
  'GET /v1/acl/templated-policies': 'ns',
  'POST /v1/acl/templated-policy/preview/*': 'ns',
  'GET /v1/agent/members': 'wan segment filter partition',
  'GET /v1/agent/metrics': 'format',
  'GET /v1/agent/monitor': 'loglevel logjson',
  'PUT /v1/agent/maintenance': 'enable reason',
  'PUT /v1/agent/join/*': 'wan',
  'PUT /v1/agent/force-leave/*': 'prune wan',
  'GET /v1/agent/checks': 'filter ns',
  'PUT /v1/agent/check/register': 'ns',
  'PUT /v1/agent/check/deregister/*': 'ns',
  'PUT /v1/agent/check/pass/*': 'note ns',
  'PUT /v1/agent/check/warn/*': 'note ns',
  'PUT /v1/agent/check/fail/*': 'note ns',
  'PUT /v1/agent/check/update/*': 'ns',
  'GET /v1/agent/services': 'filter ns',
  'GET /v1/agent/service/*': 'hash ns',
  'PUT /v1/agent/service/register': 'replace-existing-checks ns',
  'PUT /v1/agent/service/deregister/*': 'ns',
  'PUT /v1/agent/service/maintenance/*': 'enable reason ns',
  'GET /v1/agent/health/service/id/*': 'format ns',
  'GET /v1/agent/health/service/name/*': 'format ns',
  'PUT /v1/catalog/register': 'ns',
  'PUT /v1/catalog/deregister': 'ns',
  'GET /v1/catalog/nodes': 'dc near node-meta filter partition peer',
  'GET /v1/catalog/services': 'dc node-meta filter ns partition peer',
  'GET /v1/catalog/service/*': 'dc tag near node-meta filter merge-central-config ns peer',
  'GET /v1/catalog/node/*': 'dc filter ns peer',
  'GET /v1/catalog/node-services/*': 'dc filter merge-central-config ns peer',
  'GET /v1/coordinate/nodes': 'dc segment partition',
  'GET /v1/coordinate/node/*': 'dc segment partition',
  'PUT /v1/coordinate/update': 'dc partition',
  'PUT /v1/event/fire/*': 'dc node service tag',
  'GET /v1/event/list': 'name node service tag',
  'GET /v1/health/node/*': 'dc filter ns peer',
  'GET /v1/health/checks/*': 'dc near node-meta filter ns peer',
  'GET /v1/health/state/*': 'dc near node-meta filter ns peer',
  'GET /v1/health/service/*': 'dc near tag node-meta passing filter merge-central-config ns peer sg sameness-group',
  'GET /v1/kv/*': 'dc recurse raw keys separator ns partition',
  'PUT /v1/kv/*': 'dc flags cas acquire release ns partition',
  'DELETE /v1/kv/*': 'dc recurse cas ns partition',
  'GET /v1/operator/autopilot/configuration': 'dc',
  'PUT /v1/operator/autopilot/configuration': 'dc cas',
  'GET /v1/operator/autopilot/health': 'dc',
  'GET /v1/operator/autopilot/state': 'dc',
  'GET /v1/operator/keyring': 'relay-factor local-only',
  'POST /v1/operator/keyring': 'relay-factor',
  'PUT /v1/operator/keyring': 'relay-factor',
  'DELETE /v1/operator/keyring': 'relay-factor',
  'GET /v1/operator/raft/configuration': 'dc',
  'DELETE /v1/operator/raft/peer': 'dc id address',
  'POST /v1/operator/raft/transfer-leader': 'id',
  'GET /v1/operator/usage': 'global',
  'GET /v1/query': 'dc',
  'POST /v1/query': 'dc',
  'GET /v1/query/*': 'dc',
  'PUT /v1/query/*': 'dc',
  'DELETE /v1/query/*': 'dc',
  'GET /v1/query/*/execute': 'dc near limit connect',
  'GET /v1/query/*/explain': 'dc',
  'PUT /v1/session/create': 'dc ns',
  'PUT /v1/session/destroy/*': 'dc ns',
  'PUT /v1/session/renew/*': 'dc ns',
  'GET /v1/session/info/*': 'dc ns',
  'GET /v1/session/node/*': 'dc ns',
  'GET /v1/session/list': 'dc ns',
  'GET /v1/snapshot': 'dc',
  'PUT /v1/snapshot': 'dc',
  'GET /v1/status/leader': 'dc',
  'GET /v1/status/peers': 'dc',
  'PUT /v1/txn': 'dc',
}

/** Consul ignores these too, outside the service mesh. */
const hasNoEffect = (route: string, parameter: string): boolean =>
  parameter === 'merge-central-config' || (route === 'GET /v1/event/list' && parameter !== 'name')

void t.test('each query parameter that Consul documents is supported, known to be a no-op, or rejected', async t => {
  const { call } = await serveAcl(t)
  const table = operations()
  for (const [route, names] of Object.entries(documented)) {
    const [method = '', path = ''] = route.split(' ')
    t.ok(table.has(route), route)
    for (const name of names.replace(/\bdc\b/, 'dc datacenter').split(' ')) {
      if (table.get(route)?.parameters?.[name] !== undefined || hasNoEffect(route, name)) continue
      const expected =
        name === 'dc' || name === 'datacenter'
          ? { status: 500, body: 'No path to datacenter' }
          : { status: 400, body: `Invalid query parameter: "${name}"` }
      t.match(await call(method, `${path.replace('*', 'web')}?${name}=other`), expected, `${route}?${name}`)
    }
  }
})

void t.test('every route that declares ?filter evaluates the filter expression', async t => {
  const { call } = await serveAcl(t)
  for (const [route, { parameters }] of operations())
    if (parameters?.filter !== undefined)
      t.match(
        await call('GET', `${route.slice('GET '.length).replace('*', 'web')}?filter=Nope==1`),
        { body: /"Nope" is not valid/ },
        route,
      )
})

void t.test('the API accepts empty ?peer and ?sg, ?ns=default on tokens and ?partition=default on members', async t => {
  const { ok } = await serveAcl(t)
  for (const path of [
    '/v1/health/service/web?peer=&sg=',
    '/v1/acl/tokens?ns=default',
    '/v1/agent/members?partition=default',
  ])
    await ok('GET', path)
})

void t.test(
  'a namespace or partition is rejected on the routes where Consul reads it without documenting it',
  async t => {
    const { get } = await serveAcl(t)
    const headerNames = { ns: 'X-Consul-Namespace', partition: 'X-Consul-Partition' }
    for (const [method, path, names] of [
      ['GET', '/v1/internal/ui/nodes', ['ns', 'partition']],
      ['GET', '/v1/internal/ui/node/a', ['ns', 'partition']],
      ['GET', '/v1/internal/ui/services', ['ns', 'partition']],
      ['GET', '/v1/operator/usage', ['ns', 'partition']],
      ['PUT', '/v1/coordinate/update', ['ns']],
      ['POST', '/v1/operator/raft/transfer-leader', ['partition']],
      ['DELETE', '/v1/acl/policy/a', ['partition']],
    ] as const)
      for (const name of names) {
        const send = (parameter: string, header: string) =>
          get(`${path}?${name}=${parameter}`, { method, headers: { [headerNames[name]]: header } })
        for (const accepted of ['', 'default']) {
          t.match(await send('other', accepted), { status: 400, body: `Invalid query parameter: "${name}"` }, path)
          t.match(await send(accepted, 'other'), { status: 400, body: `Invalid header: "${headerNames[name]}"` }, path)
          t.notMatch((await send(accepted, accepted)).body, 'Enterprise', path)
        }
      }
  },
)

void t.test('a join with ?wan joins the WAN unless the value is empty or false', async t => {
  const { call, membership } = await serveAcl(t)
  for (const [values, expected] of [
    [['1', 'true', 'True', 'yes'], 'join a wan'],
    [['', '0', 'false'], 'join a'],
  ] as const)
    for (const value of values) {
      await call('PUT', `/v1/agent/join/a?wan=${value}`)
      t.equal(membership.calls.pop(), expected, value)
    }
})

void t.test('a bearer token is the first word after the scheme', async t => {
  const { get } = await serveAcl(t)
  for (const [Authorization, status] of [
    [`Bearer ${master} more`, 200],
    [`Bearer more ${master}`, 403],
    [`Basic ${master}`, 403],
  ] as const)
    t.equal((await get('/v1/acl/token/self', { headers: { Authorization } })).status, status, Authorization)
})

void t.test('the Accept values that select the Prometheus format in Consul select it here', async t => {
  const { get } = await serveAcl(t)
  for (const [Accept, type] of [
    ['text/plain; version=0.4.0', 'text/plain'],
    ['text/plain;version=0.0.4', 'text/plain'],
    ['text/html, Application/OpenMetrics-Text', 'text/plain'],
    ['text/plain', 'application/json'],
  ] as const) {
    const { headers } = await get(`/v1/agent/metrics?token=${master}`, { headers: { Accept } })
    t.match(headers['content-type'], type, Accept)
  }
})

void t.test('?authmethod is case-insensitive', async t => {
  const { ok } = await serveAcl(t)
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const Config = {
    JWTSupportedAlgs: ['ES256'],
    JWTValidationPubKeys: [publicKey.export({ type: 'spki', format: 'pem' })],
  }
  await ok('PUT', '/v1/acl/auth-method', { Name: 'Ci', Type: 'jwt', Config })
  await ok('PUT', '/v1/acl/binding-rule', { AuthMethod: 'Ci', BindType: 'service', BindName: 'web' })
  const jwt = new SignJWT({ sub: 'a' }).setProtectedHeader({ alg: 'ES256' }).setIssuedAt().setExpirationTime('1h')
  await ok('POST', '/v1/acl/login', { AuthMethod: 'Ci', BearerToken: await jwt.sign(privateKey) }, '')
  for (const list of ['tokens', 'binding-rules'])
    for (const [name, count] of Object.entries({ Ci: 1, cI: 1, other: 0 }))
      t.equal(
        (await ok<readonly unknown[]>('GET', `/v1/acl/${list}?authmethod=${name}`)).length,
        count,
        `${list} of ${name}`,
      )
})

void t.test('without ?dc, the Datacenter of the body selects the datacenter', async t => {
  const { call } = await serveAcl(t)
  for (const path of ['/v1/catalog/register', '/v1/catalog/deregister', '/v1/coordinate/update'])
    t.match(await call('PUT', path, { Datacenter: 'other', Node: 'a' }), { body: 'No path to datacenter' }, path)
})
