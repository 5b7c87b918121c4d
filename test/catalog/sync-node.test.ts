import t from 'tap'
import { Catalog, pushNode, register, syncNode } from '../../src/catalog/index.js'
import type { CheckData, SyncRequest, ServiceData } from '../../src/catalog/index.js'
import { systemClock } from '../../src/lib/async/clock.js'
import { seconds } from '../../src/lib/time/duration.js'
import { openEtcdStore } from '../../src/store/index.js'
import { startEtcd } from '../support/etcd.js'
import { checkData, nodeData, openCatalog, serviceData, uuid } from './samples.js'

const node = nodeData({ node: 'n1', id: uuid('a') })
const request = (
  services: readonly ServiceData[],
  checks: readonly CheckData[],
  remove: Partial<SyncRequest['remove']> = {},
): SyncRequest => ({ node, put: { services, checks }, remove: { services: [], checks: [], ...remove } })

const web = serviceData({ id: 'web', tags: ['old'] })
const webCheck = checkData({ id: 'service:web', serviceId: 'web' })
const first = request([web, serviceData({ id: 'db' })], [webCheck, checkData({ id: 'node' })])

void t.test('an anti-entropy sync commits node, services and checks atomically; a repeat writes nothing', async t => {
  const { catalog } = await openCatalog(t)
  const { result, revision } = await catalog.execute(syncNode(first))
  t.strictSame(result, { writes: 5, complete: true, denials: [] })
  t.equal(revision, 2)
  t.strictSame(
    catalog.health.instances('web')[0]?.checks.map(({ id }) => id),
    ['node', 'service:web'],
  )
  t.strictSame((await catalog.execute(syncNode(first))).result, { writes: 0, complete: true, denials: [] })
  t.equal(catalog.revision, 2)
})

void t.test('an anti-entropy sync writes only the entries that differ from the catalog', async t => {
  const { catalog } = await openCatalog(t)
  await catalog.execute(syncNode(first))
  const { result } = await catalog.execute(syncNode(request([web, serviceData({ id: 'db', port: 1 })], [webCheck])))
  t.equal(result.writes, 1)
  t.strictSame(
    [
      catalog.services.get('n1', 'web')?.modified,
      catalog.services.get('n1', 'db')?.modified,
      catalog.nodes.find('n1')?.modified,
    ],
    [2, 3, 2],
  )
})

void t.test("a check gets its service's new tags and name when anti-entropy syncs that check", async t => {
  const { catalog } = await openCatalog(t)
  await catalog.execute(syncNode(first))
  await catalog.execute(syncNode(request([{ ...web, tags: ['new'] }], [])))
  t.strictSame(catalog.checks.get('n1', 'service:web')?.serviceTags, ['old'])
  await catalog.execute(syncNode(request([], [webCheck])))
  t.strictSame(catalog.checks.get('n1', 'service:web')?.serviceTags, ['new'])
  await catalog.execute(syncNode(request([{ ...web, name: 'shop', tags: ['new'] }], [webCheck])))
  t.strictSame(
    catalog.checks.ofService('shop').map(({ id }) => id),
    ['service:web'],
  )
  t.strictSame(catalog.checks.ofService('web'), [])
})

void t.test("anti-entropy removes only the checks and services it is given, and those services' checks", async t => {
  const { catalog } = await openCatalog(t)
  await catalog.execute(syncNode(first))
  await catalog.execute(
    register({ node: 'n1', skipNodeUpdate: true, checks: [{ id: 'serfHealth', status: 'passing' }] }),
  )
  await catalog.execute(syncNode(request([], [], { services: ['web', 'absent'], checks: ['node', 'absent'] })))
  t.strictSame(
    catalog.services.ofNode('n1').map(({ id }) => id),
    ['db'],
  )
  t.strictSame(
    catalog.checks.ofNode('n1').map(({ id }) => id),
    ['serfHealth'],
  )
})

void t.test('a check that moves to another service survives the removal of its previous service', async t => {
  const { catalog } = await openCatalog(t)
  await catalog.execute(syncNode(first))
  await catalog.execute(syncNode(request([], [{ ...webCheck, serviceId: 'db' }], { services: ['web'] })))
  t.match(catalog.checks.get('n1', 'service:web'), { serviceId: 'db', serviceName: 'db' })
})

void t.test('a service or check that one anti-entropy sync both writes and removes is written', async t => {
  const { catalog } = await openCatalog(t)
  await catalog.execute(syncNode({ ...first, remove: { services: ['web'], checks: ['node'] } }))
  t.ok(catalog.services.get('n1', 'web'))
  t.ok(catalog.checks.get('n1', 'node'))
})

void t.test('an anti-entropy sync is rejected for a check of an unknown service, or a node name in use', async t => {
  const { catalog } = await openCatalog(t)
  await t.rejects(catalog.execute(syncNode(request([], [webCheck]))), { code: 'CATALOG_MISSING_SERVICE' })
  await catalog.execute(
    register({ node: 'n1', id: uuid('b'), address: '192.0.2.9', checks: [{ id: 'serfHealth', status: 'passing' }] }),
  )
  await t.rejects(catalog.execute(syncNode(first)), { code: 'CATALOG_NODE_NAME_TAKEN' })
})

for (const [title, limits] of [
  ['a few writes', { writes: 5, bytes: Infinity }],
  ['a few bytes', { writes: Infinity, bytes: 600 }],
] as const) {
  void t.test(
    `an anti-entropy sync in batches of ${title} never exposes a service without its service and node checks`,
    async t => {
      const { catalog } = await openCatalog(t)
      const ids = Array.from({ length: 20 }, (_, i) => `s${i}`)
      const large = request(
        ids.map(id => serviceData({ id, name: 'web' })),
        [
          checkData({ id: '_node_maintenance', status: 'critical' }),
          ...ids.map(id => checkData({ id: `service:${id}`, serviceId: id, status: 'critical' })),
        ],
      )
      let pieces = 0
      for (;;) {
        const { result } = await catalog.execute(syncNode(large, limits))
        pieces++
        for (const { checks } of catalog.health.instances('web'))
          t.strictSame(
            checks.map(({ status }) => status),
            ['critical', 'critical'],
          )
        if (result.complete) break
      }
      t.ok(pieces > 5, `${pieces} batches`)
      t.equal(catalog.health.instances('web').length, 20)
      t.strictSame((await pushNode(catalog, large, limits)).writes, 0)
    },
  )
}

void t.test('an anti-entropy sync is split into smaller transactions if etcd rejects it as too large', async t => {
  // etcd's default limits are 128 operations and 1.5 MiB.
  for (const [args, size] of [
    [[], 10],
    [['--max-txn-ops=10000', '--max-request-bytes=100000'], 1000],
  ] as const) {
    const etcd = await startEtcd(t, { args })
    const store = openEtcdStore({
      connection: { endpoints: [etcd.endpoint] },
      prefix: 'muster/',
      holdTimeout: seconds(5),
    })
    const catalog = await Catalog.open({ store, clock: systemClock })
    t.teardown(async () => {
      catalog.close()
      await store.close()
    })
    const ids = Array.from({ length: 300 }, (_, i) => `s${i}`)
    const all = request(
      ids.map(id => serviceData({ id, meta: { text: 'x'.repeat(size) } })),
      ids.map(id => checkData({ id: `service:${id}`, serviceId: id })),
    )
    t.equal((await pushNode(catalog, all)).writes, 601)
    t.equal(catalog.services.ofNode('n1').length, 300)
    t.equal(catalog.checks.ofNode('n1').length, 300)
    t.equal((await pushNode(catalog, request([], [], { services: ids, checks: [] }))).writes, 600)
    t.strictSame([catalog.services.ofNode('n1'), catalog.checks.ofNode('n1')], [[], []])
    const large = request([serviceData({ id: 'large', meta: { text: 'x'.repeat(120_000) } })], [])
    if (size === 1000) await t.rejects(pushNode(catalog, large), { code: 'STORE_TOO_LARGE' })
    else t.equal((await pushNode(catalog, large)).writes, 1)
  }
})

void t.test('an anti-entropy sync of 5,000 services and their checks commits at one revision', async t => {
  const { catalog } = await openCatalog(t)
  const ids = Array.from({ length: 5000 }, (_, i) => `s${i}`)
  const { writes, revision } = await pushNode(
    catalog,
    request(
      ids.map(id => serviceData({ id })),
      ids.map(id => checkData({ id: `service:${id}`, serviceId: id })),
    ),
  )
  t.equal(writes, 10_001)
  t.equal(revision, 2)
  t.equal([...catalog.services.names()].length, 5000)
})

void t.test("a sync changes the node's own fields unless it skips the node update", async t => {
  const { catalog } = await openCatalog(t)
  const none = { services: [], checks: [] }
  const sync = async (address: string, skipNodeUpdate: boolean) => {
    const node = nodeData({ node: 'n1', id: uuid('1'), address })
    await catalog.execute(syncNode({ node, put: none, remove: none, skipNodeUpdate }))
    return catalog.nodes.find('n1')?.address
  }
  await sync('192.0.2.1', false)
  t.strictSame([await sync('192.0.2.2', true), await sync('192.0.2.3', false)], ['192.0.2.1', '192.0.2.3'])
})
