import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { startCluster } from '../../support/cluster.js'
import { until } from '../../support/until.js'

const root = '10000000-0000-4000-8000-000000000001'
const nodeWriter = '10000000-0000-4000-8000-000000000002'

const conf = {
  'acl.json': {
    acl: { enabled: true, default_policy: 'deny', tokens: { initial_management: root, agent: root, default: root } },
  },
  'app.json': {
    node_meta: { rack: 'r1' },
    services: [
      { name: 'dead', port: 9, check: { id: 'alive', ttl: '1h' } },
      { name: 'db', tags: ['replica'], enable_tag_override: true },
    ],
  },
}

async function send(agent: ClusterAgent, path: string, body: unknown, token = root) {
  const response = await agent.api(`/v1/${path}?token=${token}`, { method: 'PUT', body: JSON.stringify(body) })
  return { status: response.status, text: await response.text(), hint: response.headers.get('x-muster-hint') }
}

interface NodeServices {
  readonly Node: {
    readonly ID: string
    readonly Address: string
    readonly Meta: object
    readonly TaggedAddresses: object
  }
  readonly Services: Readonly<Record<string, object>>
}

void t.test("catalog writes cannot change what a running agent's files declare", async t => {
  const cluster = await startCluster(t, { servers: 2, clients: 1, conf })
  const [s1] = cluster.servers
  const [client] = cluster.clients
  if (s1 === undefined || client === undefined) throw new Error('the cluster is incomplete')
  const read = (node: string) => s1.get<NodeServices>(`/v1/catalog/node/${node}`)

  for (const Node of ['s1', 's2', 'c1']) {
    await until(`${Node} is synced`, async () => (await read(Node)).Services.dead)
    const before = await read(Node)
    const { ID, Address, Meta: NodeMeta, TaggedAddresses } = before.Node
    const sameNode = { Node, ID, Address, NodeMeta, TaggedAddresses }
    const passing = { Node, CheckID: 'alive', ServiceID: 'dead', Status: 'passing' }
    const keyWrite = { KV: { Verb: 'set', Key: 'a' } }
    const rejected: readonly (readonly [string, unknown, RegExp])[] = [
      ['catalog/deregister', { Node, CheckID: 'alive' }, /check "alive"/],
      ['catalog/deregister', { Node: Node.toUpperCase(), ServiceID: 'dead' }, /service "dead"/],
      ['catalog/deregister', { Node }, /service "d/],
      ['catalog/register', { ...sameNode, Service: { Service: 'dead', Port: 1 } }, /service "dead"/],
      ['catalog/register', { ...sameNode, Check: passing }, /check "alive"/],
      ['catalog/register', { ...sameNode, Address: '192.0.2.1' }, /service "/],
      ['catalog/register', { ...sameNode, Node: 'renamed' }, /service "/],
      ['catalog/register', { ...sameNode, NodeMeta: {} }, /setting "node_meta.rack"/],
      ['txn', [keyWrite, { Check: { Verb: 'set', Check: passing } }], /"OpIndex":1,"What":"the check/],
      ['txn', [{ Service: { Verb: 'delete', Node, Service: { ID: 'dead' } } }], /"OpIndex":0/],
      ['txn', [{ Node: { Verb: 'delete', Node: { Node } } }], /"OpIndex":0/],
    ]
    for (const [path, body, text] of rejected) {
      const response = await send(s1, path, body)
      t.match(response, { status: 409, text, hint: /reject_api_overrides: false$/ }, JSON.stringify(body))
      t.match(response.text, /is declared at .*app\.json:\d+/)
    }
    t.strictSame(await read(Node), before)

    const checks = await s1.get<readonly { readonly CheckID: string }[]>(`/v1/health/node/${Node}`)
    const accepted: readonly (readonly [string, unknown])[] = [
      ['catalog/register', { ...sameNode, Service: before.Services.dead }],
      ['catalog/register', { ...sameNode, Check: checks.find(({ CheckID }) => CheckID === 'alive') }],
      ['catalog/register', { ...sameNode, Service: { ...before.Services.db, Tags: ['primary'] } }],
      ['catalog/register', { ...sameNode, Service: { Service: 'other' } }],
      ['catalog/deregister', { Node, ServiceID: 'other' }],
      ['txn', [{ Check: { Verb: 'get', Check: passing } }, { KV: { Verb: 'set', Key: 'b' } }]],
    ]
    for (const [path, body] of accepted) t.match(await send(s1, path, body), { status: 200 }, JSON.stringify(body))
  }
  t.equal((await s1.api('/v1/kv/a')).status, 404, 'a rejected transaction writes nothing')

  const removeCheck = () => send(s1, 'catalog/deregister', { Node: 'c1', CheckID: 'alive' })
  t.match(await send(client, 'catalog/deregister', { Node: 'c1' }), { status: 409 }, 'through a client agent')

  await s1.put('/v1/acl/policy', { Name: 'nodes', Rules: 'node "c1" { policy = "write" }' })
  await s1.put('/v1/acl/token', { SecretID: nodeWriter, Policies: [{ Name: 'nodes' }] })
  const hidden = await send(s1, 'catalog/deregister', { Node: 'c1' }, nodeWriter)
  t.equal(hidden.status, 409)
  t.notMatch(hidden.text, /dead|db|app\.json/)
  t.match(await send(s1, 'catalog/deregister', { Node: 's2' }, nodeWriter), { status: 403 })

  client.write('overrides.json', { reject_api_overrides: false })
  await client.put('/v1/agent/reload')
  t.match(await removeCheck(), { status: 200 }, "the setting of the node's own agent decides")

  client.write('overrides.json', {})
  await client.put('/v1/agent/reload')
  await client.crash()
  t.match(await send(s1, 'catalog/deregister', { Node: 'c1' }), { status: 200 }, 'a dead machine can be removed')
})
