import t from 'tap'
import {
  Catalog,
  createQuery,
  createSession,
  deregister,
  kvAcquire,
  memberAlive,
  memberLeft,
  memberRestarting,
  membersFailed,
  plannedChanges,
  queryFromApi,
  register,
  type CatalogCommand,
} from '../../src/catalog/index.js'
import { checkKey, keyComponents } from '../../src/catalog/keys.js'
import { systemClock } from '../../src/lib/async/clock.js'
import { hours, milliseconds } from '../../src/lib/time/duration.js'
import { openMemoryStore } from '../../src/store/index.js'

const id = 'a0000000-0000-4000-8000-000000000001'
const otherId = 'a0000000-0000-4000-8000-000000000002'
const info = {
  id,
  name: 'N1',
  datacenter: 'dc1',
  address: '10.0.0.1',
  wanAddress: '',
  ports: { raft: 0, lan: 1, wan: 0 },
  build: '',
  server: false,
}
const node = { node: 'N1', id, address: info.address }
const web = { id: 'a/%b', name: 'web', port: 80 }
const check = (status: string, output = '', checkId = 'http') => ({
  ...node,
  checks: [{ id: checkId, name: 'c', serviceId: web.id, status, output }],
})
const session = (sessionId: string) =>
  createSession(
    {
      id: sessionId,
      name: 'leader',
      node: 'N1',
      lockDelay: milliseconds(0),
      behavior: 'release',
      ttl: '',
      nodeChecks: ['serfHealth'],
      serviceChecks: [],
      checks: [],
    },
    milliseconds(0),
  )

/** Each step's command, and its changes as `Kind Action Service-or-Services Detail`. */
const steps: readonly (readonly [string, CatalogCommand<unknown>, readonly string[]])[] = [
  ['an agent joins', memberAlive({ info, tags: {} }), ['node joined [] at 10.0.0.1']],
  ['a service with a check', register({ ...check('critical'), service: web }), ['service registered web']],
  ['a check passes', register(check('passing', 'OK')), ['check passing web']],
  ['only its output changes', register(check('passing', 'fine')), []],
  ['it fails', register(check('critical', 'timeout')), ['check critical web timeout']],
  [
    'a service is updated',
    register({ ...node, service: { ...web, port: 81, meta: { a: 'b' } } }),
    ['service updated web changed meta, port from 80 to 81'],
  ],
  ['maintenance', register(check('critical', '', '_service_maintenance:x')), ['maintenance enabled web']],
  ['its end', deregister({ node: 'n1', checkId: '_service_maintenance:x' }), ['maintenance disabled web']],
  ['a check is removed', deregister({ node: 'n1', checkId: 'http' }), ['check deregistered web']],
  ['a session', session(otherId), []],
  ['a lock', kvAcquire({ key: 'k', value: Buffer.alloc(0), flags: 0n }, otherId), []],
  [
    'the agent fails',
    membersFailed([id], hours(1)),
    ['node failed [web]', 'session ended its check "serfHealth" is critical; it held 1 lock'],
  ],
  ['it returns', memberAlive({ info, tags: {} }), ['node alive [web]']],
  [
    'it restarts',
    memberRestarting(id, { reason: 'restarting', since: 0, until: 1, leaves: false }),
    ['node restarting [web]'],
  ],
  ['it is back', memberAlive({ info, tags: {} }), ['node alive [web]']],
  [
    'another agent takes its name',
    memberAlive({ info: { ...info, id: otherId }, tags: {} }),
    [
      'node removed [web]',
      'node joined [web] at 10.0.0.1',
      'service deregistered web',
      'node updated [web] changed id',
    ],
  ],
  ['a service again', register({ ...node, id: otherId, service: web }), ['service registered web']],
  ['the agent leaves', memberLeft(otherId, hours(1)), ['node left [web]']],
  [
    'an external node',
    register({ ...check('passing'), id: '', service: web }),
    ['node registered [] at 10.0.0.1', 'service registered web'],
  ],
  [
    'a service is renamed',
    register({ ...check('passing'), id: '', service: { ...web, name: 'shop' } }),
    ['service deregistered web it was renamed', 'service registered shop it had another name before'],
  ],
  [
    'its check moves to the node',
    register({ ...node, id: '', checks: [{ id: 'http', name: 'c', status: 'passing' }] }),
    ['check deregistered shop', 'check passing [shop]'],
  ],
  ['a service is removed', deregister({ node: 'n1', serviceId: web.id }), ['service deregistered shop']],
  ['the node is removed', deregister({ node: 'n1' }), ['node deregistered []']],
]

t.test('each write is described by the changes that do not follow from another', async t => {
  const store = openMemoryStore()
  const catalog = await Catalog.open({ store, clock: systemClock })
  t.teardown(() => store.close())
  for (const [name, command, expected] of steps) {
    const plan = command(catalog)
    if ('rejection' in plan) throw plan.rejection
    const changes = plannedChanges(catalog, plan.then, []).map(({ Kind, Action, Service, Services, Detail }) =>
      [Kind, Action, Service, Services && `[${Services.join()}]`, Detail].filter(Boolean).join(' '),
    )
    t.strictSame(changes, expected, name)
    t.equal(plannedChanges(catalog, plan.then, [], 1).length, Math.min(1, expected.length), `${name}, with a limit`)
    await catalog.execute(command)
  }
})

t.test('the change of a check or an agent has the previous state', async t => {
  const store = openMemoryStore()
  const catalog = await Catalog.open({ store, clock: systemClock })
  t.teardown(() => store.close())
  const transitions: string[] = []
  catalog.observeCommits(writes => {
    for (const { Kind, Previous, Action } of plannedChanges(catalog, writes, []))
      if (Previous !== undefined) transitions.push(`${Kind} ${Previous} ${Action}`)
    return undefined
  })
  for (const [, command] of steps) await catalog.execute(command)
  t.strictSame(transitions, [
    'check critical passing',
    'check passing critical',
    'check critical deregistered',
    'node alive failed',
    'node failed alive',
    'node alive restarting',
    'node restarting alive',
    'node alive removed',
    'node alive left',
    'check passing deregistered',
    'check none passing',
  ])
})

t.test('only a prefix of the ID of a prepared query is recorded, and only once the write is committed', async t => {
  const store = openMemoryStore()
  const catalog = await Catalog.open({ store, clock: systemClock })
  t.teardown(() => store.close())
  const recorded: unknown[] = []
  catalog.observeCommits(writes => {
    const changes = plannedChanges(catalog, writes, [])
    return revision => recorded.push([revision, changes])
  })
  await catalog.execute(createQuery({ ...queryFromApi({ Name: 'q', Service: { Service: 'web' } }), id }))
  store.commit = () => Promise.resolve({ ok: false, revision: catalog.revision })
  await t.rejects(catalog.execute(register(node)), { code: 'CATALOG_CONFLICT' })
  t.strictSame(recorded, [[2, [{ Kind: 'query', Action: 'created', ID: 'a0000000', Name: 'q' }]]])
})

t.test('the components of a store key are unescaped', async t => {
  for (const name of ['a/b', '%2f', '%u0041', '\u0000\u009f', '\ud800', 'é😀'])
    t.strictSame(keyComponents(checkKey('Node', name)), ['node', name])
})
