import t, { type Test } from 'tap'
import { jwtConfig } from '../../acl/store/requests.js'
import { proxyOf, runImport, startCluster } from './clusters.js'

const accessor = 'bbbbbbbb-1111-4111-8111-000000000001'
const node = { Node: 'ext', Address: '192.0.2.1' }
const unchanged = { code: 0, out: /^([a-z ]+: 0 added, 0 replaced, \d+ the same\n){8}/ }

/** Imports these responses twice, and asserts that the second run writes nothing. */
async function importTwice(t: Test, responses: Record<string, object | number>) {
  const from = await proxyOf(t, await startCluster(t), responses)
  const to = await startCluster(t)
  const { code, err } = await runImport(from, to)
  t.equal(code, 0, err)
  t.match(await runImport(from, to), unchanged)
  return { from, to, err }
}

function withToken(fields: object) {
  const token = { AccessorID: accessor, SecretID: 'cccccccc-1111-4111-8111-000000000001', ...fields }
  return { '/v1/acl/tokens': [token], [`/v1/acl/token/${accessor}`]: token }
}

const withNode = (fields: object, service: object = {}, checks: readonly object[] = []) => ({
  '/v1/catalog/nodes': [node],
  '/v1/catalog/node/ext': {
    Node: { ...node, ...fields },
    Services: { db: { ID: 'db', Service: 'db', Weights: { Passing: 1, Warning: 1 }, PeerName: '', ...service } },
  },
  '/v1/health/state/any': checks.map(check => ({
    Node: 'ext',
    CheckID: 'up',
    Name: 'up',
    Status: 'passing',
    ...check,
  })),
})

void t.test('the order of identities is not a difference', async t => {
  const grants = {
    ServiceIdentities: [{ ServiceName: 'web' }, { ServiceName: 'api' }],
    NodeIdentities: ['b', 'a'].map(NodeName => ({ NodeName, Datacenter: 'dc1' })),
  }
  await importTwice(t, { ...withToken(grants), '/v1/acl/roles': [{ ID: 'r', Name: 'both', ...grants }] })
})

void t.test('a token retains its link to a built-in policy that was renamed', async t => {
  const ID = '00000000-0000-0000-0000-000000000001'
  const { to } = await importTwice(t, withToken({ Policies: [{ ID, Name: 'root' }] }))
  t.strictSame(to.catalog.tokens.get(accessor)?.policies, [ID])
})

void t.test('a token or node that is deleted between the list and its read does not stop the import', async t => {
  await importTwice(t, { ...withToken({}), [`/v1/acl/token/${accessor}`]: 404 })
  await importTwice(t, { '/v1/catalog/nodes': [node] })
})

void t.test('a legacy token without an accessor ID is reported, and does not stop the import', async t => {
  const responses = withToken({})
  const tokens = [{ AccessorID: '', Legacy: true }, ...responses['/v1/acl/tokens']]
  const { to, err } = await importTwice(t, { ...responses, '/v1/acl/tokens': tokens, '/v1/acl/token/': 400 })
  t.match(err, '1 token: legacy token without an accessor ID: use "snapshot restore"')
  t.ok(to.catalog.tokens.get(accessor), 'the next token is copied')
})

void t.test('metadata is copied whole, also with empty values and the names of read-only fields', async t => {
  const Meta = { Origin: 'eu', Hash: 'abc', canary: '' }
  const { to } = await importTwice(t, withNode({ Meta }, { Meta }))
  t.strictSame({ ...to.catalog.nodes.find('ext')?.meta }, Meta)
  t.strictSame({ ...to.catalog.services.get('ext', 'db')?.meta }, Meta)
})

void t.test('the fields that Consul 1.21 has for nodes, checks and queries are written once', async t => {
  const Locality = { Region: 'eu', Zone: 'a' }
  const definitions = [
    { HTTP: 'http://db', Header: { Origin: ['x'] }, DisableRedirects: true, Interval: '1m0s', OutputMaxSize: 10 },
    { TCP: 'db:1', TCPUseTLS: true, TLSServerName: 'db', Timeout: '1s', DeregisterCriticalServiceAfter: '1h0m0s' },
    { UDP: 'db:1' },
    { H2PING: 'db:1', H2PingUseTLS: true },
    { OSService: 'db' },
    { ScriptArgs: ['true'], DockerContainerID: 'db', Shell: 'sh' },
    { GRPC: 'db:1', GRPCUseTLS: true },
    { AliasNode: 'a', AliasService: 'b' },
    { TTL: 10e9 },
  ]
  const checks = definitions.map((Definition, i) => ({ CheckID: `c${i}`, Type: 'http', Interval: '5s', Definition }))
  const Failover = { NearestN: 0, Datacenters: null, Targets: [{ Peer: '', Datacenter: 'dc2' }] }
  await importTwice(t, {
    ...withNode({ Locality, Meta: { 'consul-network-segment': '', 'consul-version': '1.21.4' } }, { Locality }, checks),
    '/v1/query': [{ ID: 'q', Name: 'db', Service: { Service: 'db', SamenessGroup: '', Peer: '', Failover } }],
  })
})

void t.test('the exposed port of a check is not a difference', async t => {
  await importTwice(t, withNode({}, {}, [{ ExposedPort: 21500 }]))
})

void t.test('a check without a type, as a transaction writes it, is written once', async t => {
  await importTwice(t, withNode({}, {}, [{ Type: '', Definition: { TCP: 'db:1', Interval: '10s' } }]))
})

void t.test('a node is not written again because it has more services in the destination', async t => {
  const { from, to } = await importTwice(t, withNode({}))
  await to.ok('PUT', '/v1/catalog/register', { ...node, Service: { Service: 'own' }, Check: { Name: 'own' } })
  t.match(await runImport(from, to), unchanged)
})

void t.test('queries without a name and all kinds of config entries are reported', async t => {
  const { err } = await importTwice(t, {
    '/v1/query': [{ ID: accessor, Name: '', Service: { Service: 'db' } }],
    '/v1/config/jwt-provider': [{ Name: 'sso' }],
  })
  t.match(err, '1 prepared query: has no name')
  t.notMatch(err, accessor, 'the ID is enough to run the query')
  t.match(err, '1 config entry (jwt-provider/sso)')
})

void t.test('binding rules that differ only in their description are written once', async t => {
  const from = await startCluster(t)
  const to = await startCluster(t)
  await from.ok('PUT', '/v1/acl/auth-method', { Name: 'ci', Type: 'jwt', Config: jwtConfig })
  for (const Description of ['a', 'b'])
    await from.ok('PUT', '/v1/acl/binding-rule', { AuthMethod: 'ci', BindType: 'role', BindName: 'app', Description })
  await runImport(from, to)
  t.match(await runImport(from, to), unchanged)
})
