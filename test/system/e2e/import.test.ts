import http from 'node:http'
import type { AddressInfo } from 'node:net'
import t, { type Test } from 'tap'
import { startAgent, type AgentProcess } from '../../support/agent-process.js'
import { startApiStub } from '../../support/api-stub.js'
import { startEtcd } from '../../support/etcd.js'
import { muster } from '../../support/muster.js'

const consulToken = '11111111-1111-4111-8111-111111111111'
const ownToken = '22222222-2222-4222-8222-222222222222'

const withAccess = (initial_management: string, more: object = {}): Readonly<Record<string, unknown>> => ({
  'agent.json': {
    ports: { server: 0, serf_lan: 0, serf_wan: 0 },
    acl: { enabled: true, default_policy: 'deny', tokens: { initial_management, agent: initial_management } },
    ...more,
  },
})

async function ready(t: Test, starting: Promise<AgentProcess>): Promise<AgentProcess> {
  const agent = await starting
  t.match(await muster(['ready', '-wait=60s'], { agent }), { code: 0 })
  return agent
}

/** Starts a proxy that makes the agent resemble a Consul with a service mesh, by serving the mesh endpoints itself. */
async function withMesh(t: Test, agent: AgentProcess): Promise<string> {
  const mesh: Readonly<Record<string, unknown>> = {
    '/v1/connect/intentions': [{ SourceName: 'web', DestinationName: 'postgres', Action: 'allow' }],
    '/v1/config/proxy-defaults': [{ Kind: 'proxy-defaults', Name: 'global' }],
  }
  const server = http.createServer((request, response) => {
    const own = mesh[request.url ?? '']
    if (own !== undefined) {
      response.end(JSON.stringify(own))
      return
    }
    const { method, url, headers } = request
    request.pipe(
      http.request({ host: '127.0.0.1', port: agent.http, method, path: url, headers }, upstreamResponse => {
        response.writeHead(upstreamResponse.statusCode ?? 500, upstreamResponse.headers)
        upstreamResponse.pipe(response)
      }),
    )
  })
  await new Promise<void>(resolve => {
    server.listen(0, '127.0.0.1', resolve)
  })
  t.teardown(() => {
    server.close()
    server.closeAllConnections()
  })
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

for (const engine of ['lmdb', 'etcd'] as const)
  void t.test(`muster import copies keys, ACLs and nodes to a server that uses ${engine}, and back again`, async t => {
    const store = engine === 'lmdb' ? {} : { store: { etcd: { endpoints: [(await startEtcd(t)).endpoint] } } }
    const [source, target] = await Promise.all([
      ready(t, startAgent(t, { conf: withAccess(consulToken), flags: ['-node=old-1'] })),
      ready(t, startAgent(t, { conf: withAccess(ownToken, store) })),
    ])
    const asConsul = { agent: source, env: { CONSUL_HTTP_TOKEN: consulToken } }
    const own = { agent: target, env: { CONSUL_HTTP_TOKEN: ownToken } }
    t.match(await muster(['snapshot', 'restore', 'test/fixtures/snapshots/consul-1.10-acl.snap'], asConsul), {
      code: 0,
    })
    t.equal((await muster(['kv', 'put', 'single', 'x'], asConsul)).code, 0)
    t.equal((await muster(['kv', 'put', 'app/flag', 'theirs'], own)).code, 0)
    t.equal((await muster(['kv', 'put', 'ours', 'x'], own)).code, 0)
    const from = await withMesh(t, source)
    const args = ['import', `-from=${from}`, `-from-token=${consulToken}`]

    const denied = await muster(['import', `-from=${from}`, '-from-token='], own)
    t.match(denied, { code: 1, err: /policies of -from cannot be read, nothing was written/ })
    const plan = await muster([...args, '-plan'], own)
    t.match(plan, {
      code: 0,
      out: /policies: 1 to add, 0 to replace, 0 the same\n {2}\+ kv-read\n[^]*keys: 10 to add, 1 to replace, 0 the same\n[^]*~ app\/flag/,
      err: /1 intention \(web -> postgres allow\): service mesh data[^]*1 config entry \(proxy-defaults\/global\)/,
    })
    t.match(plan.err, /1 node \(old-1\): managed by an agent/)
    t.equal((await muster(['kv', 'get', 'app/flag'], own)).out, 'theirs\n', 'a plan writes nothing')

    const done = await muster(args, own)
    t.match(done, { code: 0, out: /nodes without an agent: 2 added/ }, done.err)
    t.notMatch(done.out + done.err, /11111111|e4920668/)
    t.match(await muster(args, own), {
      code: 0,
      out: /^([a-z ]+: 0 added, 0 replaced, \d+ the same\n)+keys that only the destination has.*\n {2}\? ours\n$/,
    })

    const robot = { ...own, env: { CONSUL_HTTP_TOKEN: 'e4920668-cfb6-6136-ee63-4307b6bfb840' } }
    t.match(await muster(['kv', 'get', 'app/flag'], robot), { code: 0, out: 'on\n' }, 'tokens remain valid')
    const pair = async (agent: AgentProcess, secret: string, key: string): Promise<unknown> => {
      const [{ Value, Flags }] = (await (
        await agent.api(`/v1/kv/${key}`, { headers: { 'X-Consul-Token': secret } })
      ).json()) as [{ Value: string | null; Flags: number }]
      return [Value, Flags]
    }
    t.strictSame(await pair(target, ownToken, 'app/binary'), await pair(source, consulToken, 'app/binary'))
    t.strictSame(await pair(target, ownToken, 'app/flag'), ['b24=', 42])
    t.equal((await muster(['kv', 'get', 'ours'], own)).out, 'x\n', 'nothing is deleted')
    const found = await target.api('/v1/query/near-db/execute', { headers: { 'X-Consul-Token': ownToken } })
    t.match(await found.json(), { Nodes: [{ Node: { Node: 'legacy-db' }, Service: { Port: 5432 } }] })

    // Import in the opposite direction.
    t.equal((await muster(['kv', 'put', 'app/config/db', 'host=db2'], own)).code, 0)
    const back = ['import', `-from=http://127.0.0.1:${target.http}`, `-from-token=${ownToken}`]
    t.match(await muster(back, asConsul), { code: 0, out: /keys: 1 added, 1 replaced/ })
    t.equal((await muster(['kv', 'get', 'app/config/db'], asConsul)).out, 'host=db2\n')
  })

void t.test('muster import tolerates a management token that already exists, and a duplicate ACL rule', async t => {
  const target = await startAgent(t, { conf: withAccess(ownToken) })
  const Rules = 'operator = "write"\noperator = "read"'
  const management = {
    AccessorID: consulToken,
    SecretID: ownToken,
    Policies: [{ ID: '00000000-0000-0000-0000-000000000001', Name: 'global-management' }],
  }
  const empty = [
    'acl/roles',
    'acl/auth-methods',
    'acl/binding-rules',
    'catalog/nodes',
    'health/state/any',
    'query',
    'kv/',
  ]
  const source = await startApiStub(t, {
    ...Object.fromEntries(empty.map(path => [`GET /v1/${path}`, { body: [] }])),
    'GET /v1/acl/policies': { body: [{ ID: 'p', Name: 'twice' }] },
    'GET /v1/acl/policy/p': { body: { ID: 'p', Name: 'twice', Rules } },
    'GET /v1/acl/tokens': { body: [management] },
    [`GET /v1/acl/token/${consulToken}`]: { body: management },
  })
  const own = { agent: target, env: { CONSUL_HTTP_TOKEN: ownToken } }
  t.match(await muster(['import', `-from=http://127.0.0.1:${source.port}`], own), {
    code: 0,
    out: /policies: 1 added[^]*tokens: 0 added, 0 replaced, 1 the same/,
    err: /1 policy text \(twice\)/,
  })
  t.match((await muster(['acl', 'policy', 'read', '-name=twice'], own)).out, /Rules:\noperator = "read"\n/)
})

void t.test('muster import fails if -from is missing or unreachable', async t => {
  t.match(await muster(['import']), { code: 1, err: /Missing -from\n/ })
  t.match(await muster(['import', '-from=http://127.0.0.1:1']), { code: 1, err: /no agent answers at 127\.0\.0\.1:1/ })
})
