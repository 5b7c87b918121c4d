import t from 'tap'
import { register, setOrigin } from '../../../src/catalog/index.js'
import { declaredNodeId } from '../../../src/model/catalog/declared.js'
import { addToken, byName } from '../../acl/store/requests.js'
import { ids, startWorld, type World } from './world.js'

const mine = { Node: 'mine', ID: 'd00d0000-0000-4000-8000-000000000001', Address: '192.0.2.2' }
const web = { ID: 'web-1', Service: 'web', Address: mine.Address }
const Coord = { Vec: [0, 0, 0, 0, 0, 0, 0, 0], Error: 1, Height: 0.5 }

/** Returns the secret of a token with all permissions that is bound to a node. */
const boundTo = async ({ catalog }: World, node: string, datacenter = 'dc1'): Promise<string> =>
  (await addToken(catalog, { policies: [byName('global-management')], binding: { node, datacenter } })).secret

const put = (world: World, token: string, path: string, body?: unknown) =>
  world.put(`/v1/${path}`, body, { headers: { 'X-Consul-Token': token } })

type Write = readonly [path: string, body?: unknown]

/** Writes to the node `box`, in an order in which they all succeed. */
const catalogWrites: readonly Write[] = [
  ['catalog/register', { Node: 'box', SkipNodeUpdate: true, Service: web }],
  ['catalog/register', { Node: 'BOX', SkipNodeUpdate: true, Check: { Name: 'up', ServiceID: 'web-1' } }],
  ['catalog/register', { Node: 'box', SkipNodeUpdate: true, Check: { Name: 'disk' } }],
  ['catalog/register', { Node: 'box', Address: '192.0.2.9' }],
  ['txn', [{ Node: { Verb: 'set', Node: { Node: 'box', Address: '192.0.2.8' } } }]],
  ['txn', [{ Service: { Verb: 'set', Node: 'box', Service: web } }]],
  ['txn', [{ Check: { Verb: 'set', Check: { Node: 'box', CheckID: 'a', ServiceID: 'web-1' } } }]],
  ['txn', [{ Check: { Verb: 'delete', Check: { Node: 'box', CheckID: 'a' } } }]],
  ['coordinate/update', { Node: 'box', Coord }],
  ['session/create', { Node: 'box', Checks: [] }],
  [`session/renew/${ids.session}`],
  [`session/destroy/${ids.session}`],
  ['catalog/deregister', { Node: 'box', CheckID: 'up' }],
  ['catalog/deregister', { Node: 'box', ServiceID: 'web-1' }],
  ['txn', [{ Service: { Verb: 'delete', Node: 'box', Service: { ID: 'web-1' } } }]],
  ['txn', [{ Node: { Verb: 'delete', Node: { Node: 'box' } } }]],
  ['catalog/deregister', { Node: 'box' }],
]

/** Writes to the agent `n1`. */
const agentWrites: readonly Write[] = [
  ['agent/service/register', { ID: 'api-1', Name: 'api', Address: mine.Address }],
  ['agent/service/maintenance/api-1?enable=true'],
  ['agent/check/register', { Name: 'more', ServiceID: 'api-1', TTL: '10s' }],
  ['agent/check/fail/beat'],
  ['agent/check/update/beat', { Status: 'critical' }],
  ['agent/check/deregister/beat'],
  ['agent/service/deregister/api-1'],
  ['agent/maintenance?enable=true'],
  ['agent/maintenance?enable=false&node=mine'],
  ['agent/token/dns', { Token: '' }],
]

async function assertDenied(world: World, token: string, writes: readonly Write[]): Promise<void> {
  const before = world.state()
  for (const [path, body] of writes) {
    const reply = await put(world, token, path, body)
    if (reply.status !== (path === 'txn' ? 409 : 403) || !reply.body.includes('Permission denied'))
      throw new Error(`${path} ${JSON.stringify(body)} was not denied: ${reply.status} ${reply.body}`)
  }
  if (world.state() !== before) throw new Error('a denied request has changed the state')
}

for (const [node, writes] of [
  ['box', catalogWrites],
  ['n1', agentWrites],
] as const)
  void t.test(`only a token that is bound to ${node} in this datacenter changes it, whatever its policies`, async t => {
    const world = await startWorld(t)
    await t.resolves(assertDenied(world, await boundTo(world, 'mine'), writes))
    await t.resolves(assertDenied(world, await boundTo(world, node, 'dc2'), writes))
    const own = await boundTo(world, node)
    for (const [path, body] of writes) t.equal((await put(world, own, path, body)).status, 200, path)
  })

void t.test(
  'a bound token takes no node through its ID, poses as no server, and has no cluster-wide write',
  async t => {
    const world = await startWorld(t)
    const token = await boundTo(world, 'mine')
    t.equal((await put(world, token, 'catalog/register', { ...mine, Service: web })).status, 200)
    const checks = [{ id: 'ping', name: 'ping', serviceId: 'web', type: 'ttl' }]
    await world.catalog.execute(
      register({ node: 'nas', id: declaredNodeId('nas'), address: '192.0.2.3', service: { name: 'web' }, checks }),
    )
    await world.catalog.execute(setOrigin('node', 'nas', { location: 'conf/nodes.json:2' }))
    await t.resolves(
      assertDenied(world, token, [
        ['catalog/register', { ...mine, ID: ids.node }],
        ['txn', [{ Node: { Verb: 'set', Node: { ...mine, ID: ids.node } } }]],
        ['catalog/register', { ...mine, Node: 'renamed' }],
        ['catalog/register', { ...mine, Service: { ID: 'x', Service: 'Consul' } }],
        ['txn', [{ Service: { Verb: 'set', Node: 'mine', Service: { Service: 'consul' } } }]],
        ['agent/check/fail/ping?node=nas'],
        ['agent/force-leave/box'],
        ['event/fire/deploy'],
        [`query/${ids.query}`, { Name: 'geo', Service: { Service: 'web' } }],
        ['acl/token', {}],
        ['snapshot', ''],
      ]),
    )
    await t.resolves(assertDenied(world, await boundTo(world, 'n1'), [['agent/check/fail/ping?node=nas']]))
    t.equal((await put(world, token, 'kv/app/key', 'x')).status, 200, 'keys depend on the policies alone')
    await world.catalog.execute(register({ node: 'mine', skipNodeUpdate: true, service: { name: 'consul' } }))
    const tagged = { ...mine, Service: { Service: 'consul', Tags: ['a'] } }
    t.equal((await put(world, token, 'catalog/register', tagged)).status, 200, 'a server may change its own')
  },
)

void t.test('a denial names the binding, and no rule is suggested for it', async t => {
  const world = await startWorld(t)
  const { secret } = await addToken(world.catalog, { binding: { node: 'mine', datacenter: 'dc1' } })
  const { headers } = await put(world, secret, 'catalog/deregister', { Node: 'box' })
  t.match(headers['x-muster-hint'], 'lacks node:write on "box": it is bound to the node "mine" in dc1')
  const read = async (path: string, token: string) =>
    (await world.get(`/v1/acl/${path}`, { headers: { 'X-Consul-Token': token } })).body
  t.match(JSON.parse(await read('explain?resource=node&segment=box&access=write', secret)), {
    Allow: false,
    BoundNode: 'mine',
  })
  await put(world, secret, 'catalog/deregister', { Node: 'mine' })
  const missing = await read('missing', ids.manager)
  t.match(missing, 'node \\"mine\\"')
  t.notMatch(missing, 'node \\"box\\"')
})

void t.test('a binding can be added to a token, and survives updates and clones that omit it', async t => {
  const world = await startWorld(t)
  const write = async (path: string, body: object) => {
    const reply = await put(world, ids.manager, `acl/token${path}`, body)
    if (reply.status !== 200) return { error: reply.body }
    return JSON.parse(reply.body) as Readonly<Record<string, string>>
  }
  const bound = { BoundNode: 'mine', BoundDatacenter: 'dc1' }
  t.match(await write('', { BoundNode: 'mine' }), bound)
  const path = `/${ids.token}`
  const unbound = await write(path, {})
  t.notMatch(JSON.stringify(unbound), 'Bound')
  const updated = await write(path, { BoundNode: 'mine' })
  t.match(updated, { ...bound, SecretID: unbound.SecretID })
  t.not(updated.Hash, unbound.Hash)
  for (const body of [{ Description: 'changed' }, { BoundNode: '' }, updated]) t.match(await write(path, body), bound)
  t.match(await write(`${path}/clone`, { BoundNode: 'box' }), bound)
  for (const body of [{ BoundNode: 'box' }, { ...bound, BoundDatacenter: 'dc2' }])
    t.match(await write(path, body), { error: /^Cannot change BoundNode/ })
  for (const body of [{ BoundDatacenter: 'dc1' }, { BoundNode: 'a\nb' }, { ...bound, BoundDatacenter: 'd c' }])
    t.match(await write('', body), { error: /^Invalid Bound/ })
})

void t.test('only a bound token has identities with dots and capitals, as enrollment creates them', async t => {
  const world = await startWorld(t)
  const write = (path: string, body: object) => put(world, ids.manager, `acl/token${path}`, body)
  const NodeName = 'Web-1.example.com'
  const identities = { NodeIdentities: [{ NodeName, Datacenter: 'dc1' }], ServiceIdentities: [{ ServiceName: 'A.b' }] }
  const created = await write('', { ...identities, BoundNode: NodeName })
  const token = JSON.parse(created.body) as { AccessorID: string }
  for (const body of [token, identities]) t.equal((await write(`/${token.AccessorID}`, body)).body, created.body)
  t.match((await write('', identities)).body, 'invalid name')
  const quoted = { NodeIdentities: [{ NodeName: 'a"b', Datacenter: 'dc1' }], BoundNode: 'a"b' }
  t.match((await write('', quoted)).body, 'invalid name')
})
