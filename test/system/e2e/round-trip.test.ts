import { randomUUID } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { consulVersionNames } from '../../../src/consul-version.js'
import { fieldsOf, type Fields } from '../../../src/lib/data/plain-data.js'
import { signingKey } from '../../acl/auth/signing.js'
import { startAgent, type AgentOptions } from '../../support/agent-process.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { startWebServer } from '../../support/web-server.js'

// Configuration tools read an object, change a field and write the result.

const management = randomUUID()

async function start(t: Test, version: string, { conf, ...options }: AgentOptions = {}) {
  const acl = { enabled: true, default_policy: 'allow', tokens: { initial_management: management } }
  const settings = { consul_version: version, acl }
  const agent = await startAgent(t, { dev: true, ...options, conf: { 'agent.json': settings, ...conf } })
  const send = async (request: string, body?: unknown, token: string = management) => {
    const [method = '', path = ''] = request.split(' ')
    const headers = { 'X-Consul-Token': token }
    const response = await agent.api(`/v1/${path}`, { method, headers, body: JSON.stringify(body) })
    return { status: response.status, text: await response.text() }
  }
  const call = async (request: string, body?: unknown): Promise<Fields> => {
    const { status, text } = await send(request, body)
    if (status !== 200) throw new Error(`${request}: ${status} ${text}`)
    return JSON.parse(text || '{}') as Fields
  }
  /** Reads a path, or the value at `keys` in its response. */
  const read = async (path: string, ...keys: readonly (string | number)[]): Promise<Fields> =>
    keys.reduce((value, key) => value[key] as Fields, await call(`GET ${path}`))
  return { send, call, read }
}

type Api = Awaited<ReturnType<typeof start>>

/** What to read, where to send it, and how to wrap it if the request needs that. */
type Trip = readonly [
  read: readonly [string, ...(string | number)[]],
  write: string,
  wrap?: (object: Fields) => unknown,
]

const serviceFields = {
  Tags: ['a'],
  Address: '10.0.0.1',
  TaggedAddresses: { wan: { Address: '10.0.0.2', Port: 81 } },
  Meta: { k: 'v' },
  Ports: [{ Name: 'http', Port: 80, Default: true }],
  Priority: 2,
  Locality: { Region: 'r', Zone: 'z' },
  Weights: { Passing: 3, Warning: 2 },
}

async function agentTrips({ call, read }: Api, url: string): Promise<readonly Trip[]> {
  const polled = { HTTP: url, Interval: '1h', Timeout: '20s', Header: { a: ['b'] } }
  const Checks = [{ CheckID: 'inner', TTL: '1h' }]
  await call('PUT agent/service/register', {
    Name: 'web',
    ...serviceFields,
    Checks,
    TagsFromChecks: { primary: { ...polled, Interval: '100ms' } },
  })
  await call('PUT agent/service/register', { Name: 'socket', SocketPath: '/run/s', EnableTagOverride: true })
  await call('PUT agent/check/register', { Name: 'ttl', TTL: '1h', Notes: 'n', Status: 'passing' })
  await call('PUT agent/check/register', { Name: 'alias', AliasService: 'socket' })
  await call('PUT agent/check/register', { Name: 'http', ...polled, Interval: '100ms', Expect: { Status: [200] } })
  await until('the checks have run', async () => {
    const { http, alias } = await read('agent/checks')
    const tag = await read('agent/service/web', 'TagsFromChecks', 'primary')
    return [http, alias, tag].every(check => fieldsOf(check).Status === 'passing')
  })
  return [
    [['agent/service/web'], 'PUT agent/service/register'],
    [['agent/service/socket'], 'PUT agent/service/register'],
    [['agent/services', 'web'], 'PUT agent/service/register'],
    [['agent/health/service/id/socket', 'Service'], 'PUT agent/service/register'],
    ...['inner', 'ttl', 'alias', 'http'].map((id): Trip => [['agent/checks', id], 'PUT agent/check/register']),
  ]
}

async function catalogTrips({ call }: Api): Promise<readonly Trip[]> {
  const node = { Node: 'far', ID: randomUUID().toUpperCase(), Address: '10.0.0.1' }
  const Definition = { HTTP: 'http://10.0.0.1', Interval: '10s', Header: { a: ['b'] } }
  await call('PUT catalog/register', {
    ...node,
    NodeMeta: { k: 'v' },
    TaggedAddresses: { wan: '10.0.0.2' },
    Locality: { Region: 'r' },
    Service: { Service: 'db', ...serviceFields },
    Check: { Name: 'up', ServiceID: 'db', Status: 'passing', Definition },
  })
  await call('PUT kv/key?flags=7', 'value')
  const ofNode = ['catalog/node/far', 'Node'] as const
  const service = ['catalog/node/far', 'Services', 'db'] as const
  const onNode = { Node: 'far', SkipNodeUpdate: true }
  return [
    [ofNode, 'PUT catalog/register'],
    [service, 'PUT catalog/register', Service => ({ ...onNode, Service })],
    [['health/node/far', 0], 'PUT catalog/register', Check => ({ ...onNode, Check })],
    [ofNode, 'PUT txn', Node => [{ Node: { Verb: 'cas', Node } }]],
    [service, 'PUT txn', Service => [{ Service: { Verb: 'cas', Node: 'far', Service } }]],
    [['health/node/far', 0], 'PUT txn', Check => [{ Check: { Verb: 'cas', Check } }]],
    [['kv/key', 0], 'PUT txn', entry => [{ KV: { Verb: 'cas', ...entry } }]],
    // The agent's own entries have more fields.
    [['agent/service/web'], 'PUT catalog/register', Service => ({ ...onNode, Service })],
    [['agent/checks', 'http'], 'PUT catalog/register', check => ({ ...onNode, Check: { ...check, Node: 'far' } })],
    [['health/checks/web', 0], 'PUT txn', Check => [{ Check: { Verb: 'set', Check } }]],
    // A mirrored node has an origin.
    [ofNode, 'PUT txn', node => [{ Node: { Verb: 'set', Node: { ...node, Origin: 'consul' } } }]],
  ]
}

async function aclTrips({ call }: Api): Promise<readonly Trip[]> {
  const created = async (kind: string, body: object, id = 'ID'): Promise<string> =>
    `acl/${kind}/${String((await call(`PUT acl/${kind}`, body))[id])}`
  const grants = {
    Description: 'd',
    Policies: [{ Name: 'p' }],
    ServiceIdentities: [{ ServiceName: 'web', Datacenters: ['dc1'] }],
    NodeIdentities: [{ NodeName: 'n', Datacenter: 'dc1' }],
    TemplatedPolicies: [{ TemplateName: 'builtin/service', TemplateVariables: { name: 'web' } }],
  }
  const Config = { JWTValidationPubKeys: [signingKey('ES256').pem], ClaimMappings: { sub: 'sub' } }
  const binding = { BindType: 'templated-policy', BindName: 'builtin/service', BindVars: { name: 'web' } }
  const token = { ...grants, AccessorID: randomUUID().toUpperCase(), Roles: [{ Name: 'r' }], ExpirationTTL: '1h' }
  const paths = [
    await created('policy', { Name: 'p', Rules: 'operator = "read"', Datacenters: ['dc1'] }),
    await created('role', { Name: 'r', ...grants }),
    await created('auth-method', { Name: 'M', Type: 'jwt', MaxTokenTTL: '1h', TokenLocality: 'local', Config }, 'Name'),
    await created('binding-rule', { AuthMethod: 'M', Selector: 'value.sub == "a"', ...binding }),
    await created('token', token, 'AccessorID'),
    `acl/token/${token.AccessorID}?expanded`,
    `acl/token/${String((await call('GET acl/token/self')).AccessorID)}`,
    'acl/token/00000000-0000-0000-0000-000000000002',
    'acl/policy/00000000-0000-0000-0000-000000000001',
  ]
  return paths.map(path => [[path], `PUT ${path}`])
}

async function otherTrips({ call, read }: Api): Promise<readonly Trip[]> {
  const Session = (await call('PUT session/create', { Name: 's', TTL: '1h', LockDelay: '3s' })).ID
  const Service = { Service: 'web', Tags: ['a'], Failover: { Targets: [{ Datacenter: 'dc2' }] } }
  const query = `query/${String((await call('POST query', { Name: 'q', Session, Service, DNS: { TTL: '5s' } })).ID)}`
  const Coord = { Vec: [1, 0, 0, 0, 0, 0, 0, 0], Error: 1, Adjustment: 0, Height: 0.1 }
  await call('PUT coordinate/update', { Node: 'far', Coord })
  await until('the coordinate is stored', () => read('coordinate/node/far').catch(() => false))
  return [
    [[query, 0], `PUT ${query}`],
    [[`session/info/${String(Session)}`, 0], 'PUT session/create'],
    [['coordinate/node/far', 0], 'PUT coordinate/update'],
    [['operator/autopilot/configuration'], 'PUT operator/autopilot/configuration'],
  ]
}

/** As in Consul, a check that is registered on its own shows an unset duration as `0s`. */
const content = ({ ModifyIndex: _index, ...rest }: Fields): unknown =>
  JSON.parse(JSON.stringify(rest).replaceAll('"0s"', '""'))

const descriptions = { '1.10': 'Master Token', '1.21': 'Initial Management Token' }

for (const version of consulVersionNames)
  void t.test(`writing back any object read from the API leaves it unchanged, consul_version ${version}`, async t => {
    const [api, { port }] = await Promise.all([start(t, version), startWebServer(t)])
    t.equal((await api.read('acl/token/self')).Description, descriptions[version])
    const trips = [
      ...(await agentTrips(api, `http://127.0.0.1:${port}`)),
      ...(await catalogTrips(api)),
      ...(await aclTrips(api)),
      ...(await otherTrips(api)),
    ]
    for (const [source, write, wrap = (object: Fields) => object] of trips) {
      const before = await api.read(...source)
      const { status, text } = await api.send(write, wrap(before))
      t.equal(status, 200, `${source.join(' ')} to ${write}: ${text}`)
      t.strictSame(content(await api.read(...source)), content(before))
    }
  })

void t.test('a service or check that is read, edited and registered again retains its check definitions', async t => {
  const web = await startWebServer(t)
  const check = { http: `http://127.0.0.1:${web.port}`, interval: '100ms', timeout: '20s' }
  const file = path.join(temporaryDirectory(t), 'secret')
  fs.writeFileSync(file, 'swordfish')
  const secret = { ...check, expect: { body: `\${file:${file}}` } }
  const services = [
    { name: 'db', tags: ['old'], tags_from_checks: { primary: check }, checks: [{ id: 'up', ...check }] },
    { name: 'vault', tags_from_checks: { primary: secret }, checks: [{ id: 'secret', ...secret }] },
    { name: 'job', tags_from_checks: { primary: { args: ['true'], interval: '1h' } } },
  ]
  const { send, call, read } = await start(t, '1.21', {
    conf: {
      'db.json': { services },
      'scripts.json': { enable_local_script_checks: true, reject_api_overrides: false },
    },
    flags: ['-config-expand-env'],
  })
  const hasTags = (tags: string) =>
    until(`the tags are ${tags}`, async () => String((await read('agent/service/db')).Tags) === tags)
  await hasTags('old,primary')
  const { Service: Name, ContentHash: _hash, Datacenter: _datacenter, ...db } = await read('agent/service/db')
  await call('PUT agent/service/register', { ...db, Name, Tags: ['new', 'primary'] })
  await call('PUT agent/check/register', { ...(await read('agent/checks', 'up')), Notes: 'new', Interval: '90ms' })
  t.match(await read('agent/checks', 'up'), { Type: 'http', Notes: 'new', Interval: '90ms', ServiceID: 'db' })
  await hasTags('new,primary')
  web.status = 500
  await hasTags('new')
  await until('the check fails', async () => (await read('agent/checks', 'up')).Status === 'critical')

  await call('PUT agent/check/register', { ...(await read('agent/checks', 'up')), Interval: '', TTL: '1h' })
  t.match(await read('agent/checks', 'up'), { Type: 'ttl' }, 'a definition in the body replaces the existing one')

  const sendService = async (id: string, change = {}, token?: string) =>
    send('PUT agent/service/register', { ...(await read(`agent/service/${id}`)), ...change }, token)
  t.match(await sendService('db', { ID: 'copy' }), { status: 400, text: /the tag "primary" has no definition/ })
  t.match(await sendService('job'), { status: 500, text: /Scripts are disabled/ })
  const hidden = { status: 400, text: /has hidden values/ }
  t.match(await sendService('vault'), hidden)
  t.match(await send('PUT agent/check/register', await read('agent/checks', 'secret')), hidden)
  t.match(await send('PUT agent/check/register', { ...(await read('agent/checks', 'secret')), HTTP: 'x' }), hidden)
  await call('PUT acl/policy', { Name: 'deny', Rules: 'service "vault" { policy = "deny" }' })
  const denied = String((await call('PUT acl/token', { Policies: [{ Name: 'deny' }] })).SecretID)
  t.match(await sendService('vault', { Service: 'other' }, denied), { status: 403 })
  t.match(await send('PUT agent/service/register', { Name: 'a', Datacenter: 'dc2' }), { text: /unknown field/ })
})
