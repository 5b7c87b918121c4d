import t, { type Test } from 'tap'
import {
  authorizeDeregister,
  authorizeNodeWrite,
  authorizeRegister,
} from '../../src/catalog/acl/authorize-registration.js'
import { SyncAuthorizer } from '../../src/catalog/commands/sync-authorizer.js'
import {
  nodeContents,
  pushNode,
  register,
  runTransaction,
  type RegisterRequest,
  type TxnOp,
} from '../../src/catalog/index.js'
import { denialOf, isResultVisible } from '../../src/catalog/txn/authorize.js'
import { errorCode } from '../../src/lib/errors.js'
import type { Caller } from '../../src/model/acl/access.js'
import { AclFilter } from '../../src/policy/index.js'
import { callerAllowed, callerBoundTo } from '../support/caller.js'
import { checkData, kvData, nodeData, openCatalog, serviceData, uuid } from './samples.js'

const address = '192.0.2.1'
const node = 'node:write:n1'
const web = 'service:write:web'
const db = 'service:write:db'

/** Node n1 has the check disk, the service web with ID web1 and the check web-up, and the service db. */
async function setup(t: Test) {
  const { catalog } = await openCatalog(t)
  const checks = [{ id: 'disk' }, { id: 'web-up', serviceId: 'web1' }]
  await catalog.execute(register({ node: 'n1', id: uuid('a'), address, service: { id: 'web1', name: 'web' }, checks }))
  await catalog.execute(register({ node: 'n1', id: uuid('a'), address, service: { name: 'db' } }))
  return catalog
}

function passes(authorize: () => void): boolean {
  try {
    authorize()
    return true
  } catch (error) {
    if (errorCode(error) !== 'ACL_DENIED') throw error
    return false
  }
}

/** Asserts that the permissions suffice, and that each of them is needed. */
function requiresExactly(
  t: Test,
  permissions: readonly string[],
  allows: (caller: Caller) => boolean,
  of: object,
): void {
  const needed = permissions.filter(one => !allows(callerAllowed(...permissions.filter(other => other !== one))))
  t.strictSame([allows(callerAllowed(...permissions)), needed], [true, permissions], JSON.stringify(of))
}

t.test('a catalog registration requires write permission on each node and service that it changes', async t => {
  const catalog = await setup(t)
  const cases: readonly (readonly [Partial<RegisterRequest>, ...string[]])[] = [
    [{}],
    [{ id: uuid('a') }],
    [{ address: '192.0.2.2' }, node],
    [{ address: '192.0.2.2', skipNodeUpdate: true }],
    [{ id: uuid('b') }, node],
    [{ meta: { a: 'b' } }, node],
    [{ taggedAddresses: { wan: '192.0.2.2' } }, node],
    [{ locality: { region: 'eu', zone: '' } }, node],
    [{ node: 'N1', address: '192.0.2.2' }, node],
    [{ node: 'n2' }, 'node:write:n2'],
    [{ node: 'n2', id: uuid('a') }, 'node:write:n2', node],
    [{ service: { id: 'web2', name: 'web' } }, web],
    [{ service: { id: 'web2', name: 'WEB' } }, 'service:write:WEB'],
    [{ service: { id: 'web1', name: 'db' } }, db, web],
    [{ checks: [{ id: 'new' }] }, node],
    [{ checks: [{ id: 'new', serviceId: 'web1' }] }, web],
    [{ checks: [{ id: 'web-up', serviceId: 'db' }] }, db, web],
    [{ checks: [{ id: 'disk', serviceId: 'db' }] }, db, node],
    [{ service: { id: 'db2', name: 'db' }, checks: [{ id: 'new', serviceId: 'db2' }] }, db],
  ]
  for (const [request, ...permissions] of cases)
    requiresExactly(
      t,
      permissions,
      caller =>
        passes(() => {
          authorizeRegister(caller, catalog, { node: 'n1', address, ...request })
        }),
      request,
    )
  for (const check of [
    { id: 'new', node: 'n2' },
    { id: 'new', serviceId: 'absent' },
  ])
    t.throws(
      () => {
        authorizeRegister(callerAllowed(node), catalog, { node: 'n1', address, checks: [check] })
      },
      { code: 'REGISTER_INVALID' },
    )
})

t.test("a catalog deregistration requires write permission on the node, or on the entry's service", async t => {
  const catalog = await setup(t)
  for (const [request, expected] of [
    [{}, [node]],
    [{ node: 'N1' }, [node]],
    [{ node: 'n2' }, []],
    [{ checkId: 'disk' }, [node]],
    [{ checkId: 'web-up' }, [node, web]],
    [{ serviceId: 'web1' }, [node, web]],
  ] as const) {
    const sufficient = [node, web, db].filter(one =>
      passes(() => {
        authorizeDeregister(callerAllowed(one), catalog, { node: 'n1', ...request })
      }),
    )
    t.strictSame(sufficient, expected, JSON.stringify(request))
  }
  for (const request of [{ serviceId: 'absent' }, { checkId: 'absent' }])
    t.throws(
      () => {
        authorizeDeregister(callerAllowed(web), catalog, { node: 'n1', ...request })
      },
      { code: 'DEREGISTER_INVALID' },
    )
})

t.test(
  'each operation of a transaction requires permission on the keys, nodes and services that it writes',
  async t => {
    const catalog = await setup(t)
    const kv = (verb: string) => ({ kind: 'kv', verb, data: { key: 'a/' } })
    const cases: readonly (readonly [object, ...string[]])[] = [
      [kv('get')],
      [kv('get-or-empty')],
      [kv('get-tree')],
      [kv('check-index'), 'key:read:a/'],
      [kv('check-session'), 'key:read:a/'],
      [kv('set'), 'key:write:a/'],
      [kv('delete-tree'), 'key:write:a/*'],
      [{ kind: 'node', verb: 'get', node: { node: 'n1' } }],
      [{ kind: 'node', node: { node: 'N1' } }, node],
      [{ kind: 'node', node: { node: 'db' } }, 'node:write:db'],
      [{ kind: 'node', node: { node: 'n2', id: uuid('a') } }, 'node:write:n2', node],
      [{ kind: 'service', node: 'n1', service: { id: 'web2', name: 'WEB' } }, 'service:write:WEB'],
      [{ kind: 'service', node: 'n1', service: { id: 'web1', name: 'db' } }, db, web],
      [{ kind: 'service', verb: 'delete', node: 'n1', service: { id: 'web1' } }, web],
      [{ kind: 'check', check: { node: 'N1', id: 'new' } }, node],
      [{ kind: 'check', check: { node: 'n2', id: 'new' } }, 'node:write:n2'],
      [{ kind: 'check', check: { node: 'n1', id: 'new', serviceId: 'web1' } }, web],
      [{ kind: 'check', check: { node: 'n1', id: 'new', serviceId: 'absent' } }, 'service:write:absent'],
      [{ kind: 'check', check: { node: 'n1', id: 'web-up', serviceId: 'db' } }, db, web],
      [{ kind: 'check', check: { node: 'n1', id: 'disk', serviceId: 'db' } }, db, node],
    ]
    const allows = (op: object) => (caller: Caller) =>
      denialOf(caller, { verb: 'set', ...op } as TxnOp, catalog) === undefined
    for (const [op, ...permissions] of cases) requiresExactly(t, permissions, allows(op), op)
    t.notOk(allows(kv('delete-tree'))(callerAllowed('key:write:a/*', 'key:read:a/b')), 'a key in the tree is read-only')
  },
)

t.test(
  "with only node:write, a service's check can be synced as critical, but as passing only if already registered",
  async t => {
    const catalog = await setup(t)
    const withService = serviceData({ id: 'web1', name: 'web' })
    for (const [id, serviceId, status, service, expected] of [
      ['web-up', 'web1', 'critical', undefined, true],
      ['web-up', 'web1', 'critical', withService, true],
      ['web-up', 'web1', 'passing', undefined, true],
      ['web-up', 'web1', 'passing', withService, false],
      ['new', 'web1', 'critical', undefined, true],
      ['new', 'web1', 'passing', undefined, false],
      ['web-up', 'db', 'critical', undefined, false],
      ['new', 'absent', 'critical', undefined, false],
    ] as const) {
      const allows = (caller: Caller) =>
        new SyncAuthorizer(catalog, caller).check('n1', checkData({ id, serviceId, status }), service)
      t.strictSame(
        [allows(callerAllowed(node)), allows(callerAllowed())],
        [expected, false],
        `${id} of ${serviceId}, ${status}`,
      )
    }
  },
)

t.test(
  'an anti-entropy sync removes only what its token may write; a denial names the service only if it is readable',
  async t => {
    const catalog = await setup(t)
    const denials = async (caller: Caller) => {
      const remove = { services: ['web1'], checks: ['web-up', 'disk'] }
      const request = { node: nodeData({ node: 'n1', id: uuid('a') }), put: { services: [], checks: [] }, remove }
      return (await pushNode(catalog, request, undefined, caller)).denials.map(({ id, permission }) => [id, permission])
    }
    const ofNode = ['disk', 'node:write on "n1"']
    t.strictSame(await denials(callerAllowed(db)), [['web1', undefined], ['web-up', undefined], ofNode])
    const ofWeb = 'service:write on "web"'
    t.strictSame(await denials(callerAllowed('service:read:web')), [['web1', ofWeb], ['web-up', ofWeb], ofNode])
    t.equal(catalog.checks.ofNode('n1').length, 2)
    t.strictSame(await denials(callerAllowed(web)), [ofNode])
    t.strictSame(
      catalog.checks.ofNode('n1').map(({ id }) => id),
      ['disk'],
    )
  },
)

t.test("if anti-entropy's token may not create the node, its services and checks are denied too", async t => {
  const { catalog } = await openCatalog(t)
  const put = { services: [serviceData({ id: 'web' })], checks: [checkData({ id: 'up', serviceId: 'web' })] }
  const request = { node: nodeData({ node: 'n1' }), put, remove: { services: [], checks: [] } }
  const { writes, denials } = await pushNode(catalog, request, undefined, { ...callerAllowed(web), secret: '' })
  t.strictSame(
    [writes, denials.map(({ kind, id, accessor }) => [kind, id, accessor])],
    [
      0,
      [
        ['node', 'n1', ''],
        ['service', 'web', ''],
        ['check', 'up', ''],
      ],
    ],
  )
})

t.test('anti-entropy reads only the services and checks its token may see, flagged if some are hidden', async t => {
  const catalog = await setup(t)
  const read = (...permissions: string[]) => {
    const { node, services, checks, leftOut } = nodeContents(catalog, 'n1', callerAllowed(...permissions))
    return [
      node?.node,
      [...services, ...checks]
        .map(({ id }) => id)
        .sort()
        .join(),
      leftOut,
    ]
  }
  t.strictSame(read(node, web, db), ['n1', 'db,disk,web-up,web1', undefined])
  t.strictSame(read(node, web), ['n1', 'disk,web-up,web1', true])
  t.strictSame(read(node, db), ['n1', 'db,disk', true])
  t.strictSame(read(web, db), [undefined, '', true])
})

t.test('a bound token writes only entries of its own node, and cannot add the service consul', async t => {
  const catalog = await setup(t)
  const allows = (bound: string, name: string): readonly boolean[] => {
    const caller = callerBoundTo(bound)
    const service = { name }
    return [
      passes(() => {
        authorizeRegister(caller, catalog, { node: 'n1', address, service })
      }),
      denialOf(caller, { kind: 'service', verb: 'set', node: 'n1', service, index: 0 }, catalog) === undefined,
    ]
  }
  t.strictSame(allows('n1', 'web'), [true, true])
  t.strictSame(allows('n2', 'web'), [false, false])
  t.strictSame(allows('n1', 'Consul'), [false, false])
  await catalog.execute(register({ node: 'n1', address, service: { name: 'consul' } }))
  t.strictSame(allows('n1', 'consul'), [true, true], 'a server has it already')
  const check = { node: 'n1', id: 'web-up', serviceId: 'web1' }
  t.ok(denialOf(callerBoundTo('n2'), { kind: 'check', verb: 'delete', check, index: 0 }, catalog))
  t.throws(() => {
    authorizeDeregister(callerBoundTo('n2'), catalog, { node: 'n1', serviceId: 'web1' })
  }, /Permission denied/)
})

t.test("a write to a node or its sessions requires permission on the node's registered spelling", async t => {
  const catalog = await setup(t)
  for (const resource of ['node', 'session'] as const) {
    const allows = (name: string) =>
      passes(() => {
        authorizeNodeWrite(callerAllowed(`${resource}:write:${name}`), catalog, 'N1', resource)
      })
    t.strictSame(['n1', 'N1'].map(allows), [true, false], resource)
  }
})

t.test('each result of a transaction is visible only with read permission on its key, node or service', async t => {
  const catalog = await setup(t)
  const ops: readonly TxnOp[] = [
    { kind: 'kv', verb: 'set', data: kvData('k'), index: 0, session: '' },
    { kind: 'node', verb: 'get', node: nodeData({ node: 'n1' }), index: 0 },
    { kind: 'service', verb: 'get', node: 'n1', service: { id: 'web1' }, index: 0 },
    ...['disk', 'web-up'].map(id => ({ kind: 'check', verb: 'get', check: { node: 'n1', id }, index: 0 }) as const),
  ]
  const outcome = await runTransaction(catalog, ops)
  const visibleWith = (permission: string) => {
    const filter = AclFilter.of(callerAllowed(permission), ['key', 'node', 'service'])
    return ('results' in outcome ? outcome.results : []).flatMap((one, at) => (isResultVisible(one, filter) ? at : []))
  }
  t.strictSame(['key:read:k', 'node:read:n1', 'service:read:web'].map(visibleWith), [[0], [1, 3], [2, 4]])
})

t.test('anti-entropy writes no check that its token may not write', async t => {
  const catalog = await setup(t)
  const none = { services: [], checks: [] }
  const put = { ...none, checks: [checkData({ id: 'disk', status: 'warning' })] }
  const request = { node: nodeData({ node: 'n1', id: uuid('a') }), skipNodeUpdate: true, put, remove: none }
  const before = catalog.checks.get('n1', 'disk')
  await pushNode(catalog, request, undefined, callerAllowed(web))
  t.equal(catalog.checks.get('n1', 'disk'), before)
})
