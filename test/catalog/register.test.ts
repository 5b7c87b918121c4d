import t from 'tap'
import { deregister, register, removeNode } from '../../src/catalog/index.js'
import type { RegisterRequest } from '../../src/catalog/index.js'
import { EmptyObject } from '../support/empty.js'
import { nodeData, openCatalog, serviceData, uuid } from './samples.js'

const node = { node: 'x', address: '192.0.2.1' }

for (const [name, request, code, message, status] of [
  ['no node', { node: '', address: '192.0.2.1' }, 'REGISTER_INVALID', 'Must provide node', 500],
  ['no address', { node: 'x' }, 'REGISTER_INVALID', 'Must provide address if SkipNodeUpdate is not set', 500],
  [
    'a node ID of the wrong length',
    { ...node, id: 'not-a-uuid' },
    'REGISTER_INVALID',
    'Bad node ID: uuid string is wrong length',
    500,
  ],
  [
    'a node ID without dashes',
    { ...node, id: '0'.repeat(36) },
    'REGISTER_INVALID',
    'Bad node ID: uuid is improperly formatted',
    500,
  ],
  [
    'a node ID that is not hexadecimal',
    { ...node, id: uuid('z') },
    'REGISTER_INVALID',
    "Bad node ID: encoding/hex: invalid byte: U+007A 'z'",
    500,
  ],
  [
    'a service without a name',
    { ...node, service: { id: 'id-only', port: 1 } },
    'REGISTER_INVALID',
    'Must provide service name with ID',
    500,
  ],
  ['an empty service', { ...node, service: {} }, 'REGISTER_INVALID', 'Must provide service name', 500],
  [
    'the service address 0.0.0.0',
    { ...node, service: { name: 's', address: '0.0.0.0' } },
    'REGISTER_INVALID',
    'Invalid service address',
    500,
  ],
  [
    'the service address ::',
    { ...node, service: { name: 's', address: '::' } },
    'REGISTER_INVALID',
    'Invalid service address',
    500,
  ],
  [
    'a check of an unknown service',
    { ...node, checks: [{ id: 'c', serviceId: 'absent' }] },
    'CATALOG_MISSING_SERVICE',
    'failed inserting check: Missing service registration on node "x"',
    500,
  ],
  [
    'a check of another node',
    { ...node, checks: [{ id: 'c', node: 'y' }] },
    'REGISTER_INVALID',
    'failed inserting check: check node "y" does not match node "x"',
    500,
  ],
  [
    'a check with neither ID nor name',
    { ...node, checks: [{}] },
    'REGISTER_INVALID',
    'failed inserting check: Must provide check id or name',
    500,
  ],
  [
    'a node name that is too long',
    { ...node, node: 'ü'.repeat(128) },
    'CATALOG_NAME_TOO_LONG',
    /^node name "ü+…" is 256 bytes long, at most 255 are allowed$/,
    400,
  ],
  [
    'a service name that is too long',
    { ...node, service: { name: 's'.repeat(1025) } },
    'CATALOG_NAME_TOO_LONG',
    /1025 bytes long/,
    400,
  ],
] as readonly [string, RegisterRequest, string, string | RegExp, number][]) {
  void t.test(`a catalog registration is rejected if it has ${name}`, async t => {
    const { catalog } = await openCatalog(t)
    await t.rejects(catalog.execute(register(request)), { code, message, status })
    t.strictSame([...catalog.nodes.all()], [])
    t.equal(catalog.revision, 1, 'nothing was written')
  })
}

void t.test('omitted fields of a catalog registration get their defaults', async t => {
  const { catalog } = await openCatalog(t)
  const { result, revision } = await catalog.execute(
    register({
      ...node,
      service: { name: 'web' },
      checks: [{ name: 'up' }, { id: 'c', name: 'c', status: 'odd', serviceId: 'web' }],
    }),
  )
  t.equal(result.writes, 4)
  t.equal(revision, 2, 'one transaction')
  const at = { created: 2, modified: 2 }
  t.strictSame(catalog.nodes.find('x'), { ...nodeData(node), ...at })
  t.strictSame(catalog.services.get('x', 'web'), { ...serviceData({ id: 'web', node: 'x' }), ...at })
  t.matchStrict(catalog.checks.get('x', 'up'), {
    id: 'up',
    name: 'up',
    status: 'critical',
    type: '',
    definition: EmptyObject,
    serviceName: '',
    ...at,
  })
  t.match(catalog.checks.get('x', 'c'), { status: 'odd', serviceName: 'web' })
})

void t.test('repeating a catalog registration writes nothing and does not advance the revision', async t => {
  const { catalog } = await openCatalog(t)
  const request: RegisterRequest = {
    ...node,
    meta: { a: 'b', c: 'd' },
    service: { name: 'web', tags: ['t'] },
    checks: [{ id: 'c', serviceId: 'web' }],
  }
  await catalog.execute(register(request))
  const { result, revision } = await catalog.execute(register({ ...request, node: 'X', meta: { c: 'd', a: 'b' } }))
  t.equal(result.writes, 0)
  t.equal(revision, 2)
  t.equal(catalog.revision, 2)
  await catalog.execute(register({ ...request, checks: [{ id: 'c', serviceId: 'web', output: 'new' }] }))
  t.match(
    [catalog.nodes.find('x'), catalog.services.get('x', 'web'), catalog.checks.get('x', 'c')].map(
      item => item?.modified,
    ),
    [2, 2, 3],
    'only what differs is written',
  )
})

void t.test('a registration with SkipNodeUpdate does not change an existing node, but creates a new node', async t => {
  const { catalog } = await openCatalog(t)
  await catalog.execute(register({ ...node, meta: { rack: 'a' } }))
  await catalog.execute(register({ node: 'X', address: '192.0.2.99', skipNodeUpdate: true, service: { name: 'web' } }))
  t.match(catalog.nodes.find('x'), { node: 'x', address: '192.0.2.1', meta: { rack: 'a' }, modified: 2 })
  t.equal(catalog.services.get('x', 'web')?.node, 'x', 'the service shows the registered spelling of its node')
  await catalog.execute(register({ node: 'new', skipNodeUpdate: true }))
  t.matchStrict(catalog.nodes.find('new'), { address: '' })
})

void t.test('a check has the tags that its service had when the check was last written', async t => {
  const { catalog } = await openCatalog(t)
  const up = { id: 'up', serviceId: 'web', status: 'passing' }
  await catalog.execute(register({ ...node, service: { name: 'web', tags: ['old'] }, checks: [up] }))
  await catalog.execute(register({ ...node, service: { name: 'web', tags: ['new'] } }))
  t.strictSame(catalog.checks.get('x', 'up')?.serviceTags, ['old'])
  await catalog.execute(register({ ...node, checks: [up] }))
  t.strictSame(catalog.checks.get('x', 'up')?.serviceTags, ['new'])
})

void t.test('a registered check definition is normalized, and sets the check type if none is specified', async t => {
  const { catalog } = await openCatalog(t)
  const cases = [
    [
      { HTTP: 'http://x/', Interval: '10s', Timeout: '1s', DeregisterCriticalServiceAfter: '1h' },
      'http',
      { HTTP: 'http://x/', Interval: '10s', Timeout: '1s', DeregisterCriticalServiceAfter: '1h0m0s' },
    ],
    [
      { TCP: 'x:1', IntervalDuration: 10_000_000_000, Timeout: 0, Header: {}, Body: '' },
      'tcp',
      { TCP: 'x:1', Interval: '10s' },
    ],
    [{ GRPC: 'x:1', HTTP: 'x' }, 'grpc', { GRPC: 'x:1', HTTP: 'x' }],
    [{ AliasService: 'web' }, 'alias', { AliasService: 'web' }],
    [{ ScriptArgs: ['true'] }, 'script', { ScriptArgs: ['true'] }],
    [{ ScriptArgs: ['true'], DockerContainerID: 'd' }, 'docker', { ScriptArgs: ['true'], DockerContainerID: 'd' }],
    [{ H2PING: 'x:1' }, 'h2ping', { H2PING: 'x:1' }],
    [{ TTL: '10s' }, 'ttl', { TTL: '10s' }],
    [{ Interval: 'soon' }, '', { Interval: 'soon' }],
  ] as const
  for (const [definition, type, stored] of cases) {
    await catalog.execute(register({ ...node, checks: [{ id: 'c', definition }] }))
    t.match(catalog.checks.get('x', 'c'), { type })
    t.strictSame(catalog.checks.get('x', 'c')?.definition, stored)
  }
  await catalog.execute(register({ ...node, checks: [{ id: 'c', type: 'mine', definition: { TCP: 'x:1' } }] }))
  t.equal(catalog.checks.get('x', 'c')?.type, 'mine')
})

void t.test('the catalog uses node IDs to find nodes, rename them and reserve their names', async t => {
  const a = uuid('a')
  const b = uuid('b')
  const serfHealth = (status: string) => ({ id: 'serfHealth', status })

  await t.test('registering a node ID with a new name renames the node and drops its services and checks', async t => {
    const { catalog } = await openCatalog(t)
    await catalog.execute(register({ ...node, id: a, service: { name: 'web' }, checks: [serfHealth('passing')] }))
    await catalog.execute(register({ ...node, node: 'y', id: a }))
    t.equal(catalog.nodes.find('x'), undefined)
    t.equal(catalog.nodes.find(a)?.node, 'y')
    t.strictSame([catalog.checks.inState('any'), catalog.health.instances('web')], [[], []])
    t.equal(catalog.revision, 3, 'in one transaction')
  })

  await t.test('changing the case of a node name preserves its services and checks', async t => {
    const { catalog } = await openCatalog(t)
    await catalog.execute(
      register({ ...node, id: a, service: { name: 'web' }, checks: [{ id: 'c', serviceId: 'web' }] }),
    )
    await catalog.execute(register({ ...node, node: 'X', id: a }))
    t.equal(catalog.nodes.find('x')?.node, 'X')
    t.equal(catalog.services.get('x', 'web')?.node, 'X')
    t.equal(catalog.checks.get('x', 'c')?.node, 'X')
  })

  await t.test('the name of a live node cannot be registered with another node ID', async t => {
    const { catalog } = await openCatalog(t)
    await catalog.execute(register({ ...node, id: a, checks: [serfHealth('passing')] }))
    await t.rejects(catalog.execute(register({ ...node, node: 'X', id: b })), {
      code: 'CATALOG_NODE_NAME_TAKEN',
      status: 500,
      message: `failed inserting node: Error while renaming Node ID: "${b}": Node name X is reserved by node ${a} with name x (192.0.2.1)`,
    })
    await catalog.execute(register({ ...node, checks: [serfHealth('critical')] }))
    await catalog.execute(register({ ...node, id: b }))
    t.equal(catalog.nodes.find('x')?.id, b, 'the name can be taken over once its node has failed')
  })

  await t.test('a live node without an ID can get an ID, but no other node can be renamed to its name', async t => {
    const { catalog } = await openCatalog(t)
    await catalog.execute(register({ ...node, checks: [serfHealth('passing')] }))
    await catalog.execute(register({ ...node, node: 'y', id: a }))
    await t.rejects(catalog.execute(register({ ...node, id: a })), {
      message: `failed inserting node: Error while renaming Node ID: "${a}" (192.0.2.1): Node name x is reserved by node  with name x (192.0.2.1)`,
    })
    await catalog.execute(register({ ...node, id: b }))
    t.equal(catalog.nodes.find('x')?.id, b)
  })

  await t.test('a node without a serfHealth check can get a new ID, and retains its services', async t => {
    const { catalog } = await openCatalog(t)
    await catalog.execute(register({ ...node, id: a, service: { name: 'web' } }))
    await catalog.execute(register({ ...node, id: b, service: { name: 'db' } }))
    t.equal(catalog.nodes.find('x')?.id, b)
    t.equal(catalog.nodes.find(a), undefined)
    t.strictSame(
      catalog.services.ofNode('x').map(service => service.name),
      ['db', 'web'],
    )
    await catalog.execute(register({ ...node, node: 'y', id: a }))
    await catalog.execute(register({ ...node, id: a }))
    t.strictSame(
      [...catalog.nodes.all()].map(one => [one.node, one.id]),
      [['x', a]],
      'another node can be renamed to its name',
    )
  })

  await t.test('a registration without a node ID preserves the existing ID', async t => {
    const { catalog } = await openCatalog(t)
    await catalog.execute(register({ ...node, id: a }))
    await catalog.execute(register({ ...node, address: '192.0.2.7' }))
    t.match(catalog.nodes.find('x'), { id: a, address: '192.0.2.7' })
  })

  await t.test('a node is found by its ID and by a unique ID prefix', async t => {
    const { catalog } = await openCatalog(t)
    await catalog.execute(register({ ...node, id: 'abcdef01-0000-4000-8000-000000000000' }))
    await catalog.execute(register({ ...node, node: 'y', id: 'abcdef02-0000-4000-8000-000000000000' }))
    await catalog.execute(register({ ...node, node: 'z', id: 'fedcba98-0000-4000-8000-000000000000' }))
    for (const [nameOrId, found] of [
      ['abcdef01-0000-4000-8000-000000000000', 'x'],
      ['ABCDEF02', 'y'],
      ['abcdef01-0', 'x'],
      ['abcdef0', undefined],
      ['abc', undefined],
      ['fe', 'z'],
      ['f', undefined],
      ['Y', 'y'],
      ['abcdeg', undefined],
    ] as const)
      t.equal(catalog.nodes.find(nameOrId)?.node, found, nameOrId)
    await catalog.execute(register({ ...node, node: 'abcdef02' }))
    t.equal(catalog.nodes.find('abcdef02')?.node, 'abcdef02', 'a name wins over an ID prefix')
  })
})

void t.test('a deregistration removes a check, a service or a node', async t => {
  const setUp = async (t: Parameters<typeof openCatalog>[0]) => {
    const { catalog } = await openCatalog(t)
    await catalog.execute(
      register({
        ...node,
        service: { id: 'a1', name: 'a' },
        checks: [{ id: 'c1', serviceId: 'a1' }, { id: 'c2' }, { id: 'c3' }],
      }),
    )
    await catalog.execute(register({ ...node, service: { name: 'b' } }))
    return catalog
  }
  for (const [name, request, services, checks, writes] of [
    ['a check removes only that check', { node: 'X', checkId: 'c3' }, ['a1', 'b'], ['c1', 'c2'], 1],
    ['a service also removes its checks', { node: 'x', serviceId: 'a1' }, ['b'], ['c2', 'c3'], 2],
    [
      'a service and a check ID at once removes only the service',
      { node: 'x', serviceId: 'b', checkId: 'c3' },
      ['a1'],
      ['c1', 'c2', 'c3'],
      1,
    ],
    ['a node also removes its services and checks', { node: 'X' }, [], [], 6],
    ['an unknown service does nothing', { node: 'x', serviceId: 'absent' }, ['a1', 'b'], ['c1', 'c2', 'c3'], 0],
    ['an unknown check does nothing', { node: 'x', checkId: 'absent' }, ['a1', 'b'], ['c1', 'c2', 'c3'], 0],
    ['an unknown node does nothing', { node: 'absent' }, ['a1', 'b'], ['c1', 'c2', 'c3'], 0],
  ] as const) {
    await t.test(`deregistering ${name}`, async t => {
      const catalog = await setUp(t)
      const { result } = await catalog.execute(deregister(request))
      t.equal(result.writes, writes)
      t.strictSame(
        catalog.services.ofNode('x').map(({ id }) => id),
        services,
      )
      t.strictSame(
        catalog.checks.ofNode('x').map(({ id }) => id),
        checks,
      )
    })
  }
  await t.test('a deregistration without a node is rejected', async t => {
    const { catalog } = await openCatalog(t)
    await t.rejects(catalog.execute(deregister({ node: '' })), {
      code: 'DEREGISTER_INVALID',
      message: 'Must provide node',
      status: 500,
    })
  })
})

void t.test('removing a node by name and ID does nothing if the node of that name has another ID', async t => {
  const { catalog } = await openCatalog(t)
  await catalog.execute(register({ ...node, id: uuid('a'), service: { name: 'web' } }))
  t.equal((await catalog.execute(removeNode('x', uuid('b')))).result, false)
  t.ok(catalog.nodes.find('x'))
  t.equal((await catalog.execute(removeNode('X', uuid('A')))).result, true)
  t.strictSame([[...catalog.nodes.all()], catalog.health.instances('web')], [[], []])
  t.equal((await catalog.execute(removeNode('x'))).result, false)
})
