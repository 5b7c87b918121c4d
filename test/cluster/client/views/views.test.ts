import type { Test } from 'tap'
import t from 'tap'
import { Catalog, deregister, register } from '../../../../src/catalog/index.js'
import { createRpcClient, type RpcServer } from '../../../../src/cluster/rpc/index.js'
import { ViewHub, Views, type ViewsOptions } from '../../../../src/cluster/index.js'
import { viewMethods, type ViewUpdate } from '../../../../src/cluster/client/views/view-messages.js'
import { systemClock } from '../../../../src/lib/async/clock.js'
import { openMemoryStore } from '../../../../src/store/index.js'
import { EmptyArray } from '../../../support/empty.js'
import { scaledClock } from '../../../support/scaled-clock.js'
import { RecordingLog } from '../../../support/recording-log.js'
import { testSelector } from '../../../support/selector.js'
import { testRpcServer } from '../../../support/rpc-server.js'
import { until } from '../../../support/until.js'
import { deferred } from '../../../../src/lib/async/deferred.js'

interface TestServer {
  readonly catalog: Catalog
  readonly address: string
  readonly hub: ViewHub
  stop(): Promise<void>
  start(): Promise<void>
}

/** Serves views of `catalog` on a port that stays the same across restarts. */
async function serverOf(t: Test, catalog: Catalog): Promise<TestServer> {
  let port = 0
  let rpc: RpcServer | undefined
  const hub = new ViewHub({ catalog, clock: systemClock })
  const server = {
    catalog,
    hub,
    address: '',
    stop: async () => {
      await rpc?.close()
    },
    start: async () => {
      rpc = testRpcServer({
        port,
      })
      hub.register(rpc)
      await rpc.start()
      port = rpc.ports.lan
      server.address = `127.0.0.1:${port}`
    },
  }
  await server.start()
  t.teardown(() => server.stop())
  return server
}

async function catalogOf(t: Test): Promise<Catalog> {
  const store = openMemoryStore({ clock: systemClock })
  const catalog = await Catalog.open({ store, clock: systemClock })
  t.teardown(async () => {
    catalog.close()
    await store.close()
  })
  return catalog
}

/** Opens views from the given servers, and a catalog backed by those views. */
async function client(
  t: Test,
  addresses: () => readonly string[],
  { maxViews, clock = systemClock }: Partial<Pick<ViewsOptions, 'maxViews' | 'clock'>> = {},
): Promise<{ readonly views: Views; readonly seen: Catalog }> {
  const rpc = createRpcClient({ clock: systemClock })
  const servers = testSelector(rpc, addresses)
  servers.start()
  const views = new Views({
    rpc,
    servers,
    clock,
    log: new RecordingLog(),
    ...(maxViews !== undefined && { maxViews }),
  })
  const seen = await Catalog.open({ store: views.store, clock: systemClock })
  t.teardown(() => {
    seen.close()
    views.close()
    servers.close()
    rpc.close()
  })
  return { views, seen }
}

const web = (node: string, status = 'passing') =>
  register({
    node,
    address: `192.0.2.${node.slice(1)}`,
    id: `${node.slice(1).padStart(8, '0')}-0000-4000-8000-000000000000`,
    service: { name: 'web', port: 80 },
    checks: [
      { name: 'serfHealth', status: 'passing' },
      { name: 'up', status, serviceId: 'web' },
    ],
  })

void t.test(
  "a client agent's cached copy of a service matches the server's catalog and is updated when it changes",
  async t => {
    const catalog = await catalogOf(t)
    await catalog.execute(web('n1'))
    await catalog.execute(register({ node: 'n9', address: '192.0.2.9', service: { name: 'other', port: 1 } }))
    const server = await serverOf(t, catalog)
    const { views, seen } = await client(t, () => [server.address])
    const first = views.ready('service', 'web')
    t.ok(first instanceof Promise, 'the first lookup waits')
    t.equal(await first, true)
    t.equal(views.ready('service', 'web'), true, 'the second lookup does not wait')
    t.match(seen.health.instances('web'), [
      {
        node: { node: 'n1', address: '192.0.2.1' },
        service: { port: 80 },
        checks: [{ status: 'passing' }, { id: 'up', status: 'passing' }],
      },
    ])
    t.strictSame(seen.health.instances('other'), [], 'other services are not cached')
    await catalog.execute(web('n2'))
    await until('the new instance is seen', () => seen.health.instances('web').length === 2)
    await catalog.execute(web('n2', 'critical'))
    await until('the health change is seen', () =>
      seen.health.instances('web').some(({ checks }) => checks.some(({ status }) => status === 'critical')),
    )
    await catalog.execute(deregister({ node: 'n1' }))
    await until('the deregistration is seen', () => seen.health.instances('web').length === 1)
    t.equal(seen.nodes.find('n1'), undefined)
  },
)

void t.test(
  "a client agent's cached empty result for a service or node is updated once the service or node is registered",
  async t => {
    const catalog = await catalogOf(t)
    const server = await serverOf(t, catalog)
    const { views, seen } = await client(t, () => [server.address])
    t.equal(await views.ready('service', 'web'), true)
    t.equal(await views.ready('node', 'n1'), true)
    const before = seen.services.topics.names().index
    await catalog.execute(web('n1'))
    await until('both are seen', () => seen.health.instances('web').length === 1 && seen.nodes.find('n1') !== undefined)
    t.ok(seen.services.topics.names().index > before, 'the index of service names advances')
  },
)

void t.test(
  "a client agent's catalog cache finds a node by ID prefix, and finds nodes and services by IP address",
  async t => {
    const catalog = await catalogOf(t)
    await catalog.execute(web('n7'))
    await catalog.execute(
      register({ node: 'n8', address: '192.0.2.8', service: { name: 'db', port: 1, address: '198.51.100.1' } }),
    )
    const server = await serverOf(t, catalog)
    const { views, seen } = await client(t, () => [server.address])
    t.equal(await views.ready('node', '00000007'), true)
    t.equal(seen.nodes.find('00000007')?.node, 'n7')
    t.equal(await views.ready('address', '192.0.2.8'), true)
    t.match(seen.nodes.at('192.0.2.8'), [{ node: 'n8' }])
    t.equal(await views.ready('address', '198.51.100.1'), true)
    t.match(seen.services.at('198.51.100.1'), [{ name: 'db' }])
  },
)

void t.test('a client agent subscribes to thousands of services over one stream', async t => {
  const catalog = await catalogOf(t)
  const server = await serverOf(t, catalog)
  for (let i = 0; i < 20; i++) {
    await catalog.execute(
      register({ node: 'n1', address: '192.0.2.1', service: { id: `s${i}`, name: `s${i}`, port: 1 } }),
    )
  }
  // A lookup waits 2 s for its view, too short for 3,000 views on a busy machine. This clock stretches it to 40 s.
  const { views, seen } = await client(t, () => [server.address], { clock: scaledClock(1 / 20) })
  const all = await Promise.all(Array.from({ length: 3000 }, async (_, i) => views.ready('service', `s${i}`)))
  t.ok(
    all.every(one => one),
    'all 3,000 views are ready, whether or not their service exists',
  )
  t.equal(server.hub.size.streams, 1)
  t.equal(server.hub.size.views, 3000)
  t.equal(seen.health.instances('s19').length, 1)
})

void t.test(
  'a client agent serves cached catalog data while no server is reachable, and catches up from the next server',
  async t => {
    const catalog = await catalogOf(t)
    await catalog.execute(web('n1'))
    const first = await serverOf(t, catalog)
    const second = await serverOf(t, catalog)
    let addresses = [first.address]
    const { views, seen } = await client(t, () => addresses)
    t.equal(await views.ready('service', 'web'), true)
    await first.stop()
    await catalog.execute(web('n2'))
    t.equal(views.ready('service', 'web'), true, 'a cached view is still served')
    t.equal(seen.health.instances('web').length, 1)
    t.equal(await views.ready('service', 'new'), false, 'an uncached view is unavailable')
    await until('the views are reported as stale', () => views.age() > 0)
    addresses = [first.address, second.address]
    await until('the view has caught up', () => seen.health.instances('web').length === 2)
    await until('the uncached view is ready', () => views.ready('service', 'new') === true)
    t.equal(views.age(), 0)
  },
)

void t.test("a client agent's lookup of uncached catalog data fails if no server is known", async t => {
  const { views } = await client(t, () => [])
  t.equal(await views.ready('service', 'web'), false)
})

void t.test("a client agent's full catalog cache evicts empty results before results with content", async t => {
  const catalog = await catalogOf(t)
  await catalog.execute(web('n1'))
  const server = await serverOf(t, catalog)
  const { views, seen } = await client(t, () => [server.address], { maxViews: 50 })
  t.equal(await views.ready('service', 'web'), true)
  for (let round = 0; round < 10; round++)
    await Promise.all(Array.from({ length: 20 }, async (_, i) => views.ready('service', `no${round}-${i}`)))
  t.equal(views.size, 50)
  t.equal(views.ready('service', 'web'), true, 'the view with content is not evicted')
  t.equal(seen.health.instances('web').length, 1)
  await until('the server has dropped the evicted views', () => server.hub.size.views === 50)
})

void t.test('a catalog row is streamed to client agents as its store key and its stored JSON', async t => {
  const catalog = await catalogOf(t)
  await catalog.execute(web('n1'))
  const server = await serverOf(t, catalog)
  const rpc = createRpcClient({ clock: systemClock })
  const end = new AbortController()
  const lines: Partial<ViewUpdate>[] = []
  const wants = { add: [{ kind: 'service', name: 'web', index: 0 }], remove: [] }
  const streams = ['one', 'two'].map(stream =>
    rpc
      .stream(
        server.address,
        viewMethods.stream.name,
        { stream, ...wants },
        line => lines.push(line as ViewUpdate),
        end.signal,
      )
      .catch(() => undefined),
  )
  const updates = () => lines.filter(({ rows }) => rows !== undefined)
  await until('both streams have the view', () => updates().length === 2)
  t.strictSame(updates()[0], updates()[1])
  const { index, rows = [], ...rest } = updates()[0] ?? {}
  t.strictSame(rest, { kind: 'service', name: 'web' })
  t.equal(index, catalog.health.topics.instances('web').index)
  t.strictSame(
    rows.map(([key]) => key),
    ['node/n1', 'service/n1/web', 'check/n1/serfHealth', 'check/n1/up'],
  )
  t.match(
    rows.map(([, value]) => JSON.parse(value) as unknown),
    [
      { address: '192.0.2.1' },
      { port: 80, meta: null },
      { status: 'passing', output: undefined },
      { serviceName: 'web' },
    ],
  )
  await catalog.execute(web('n1', 'critical'))
  await until('both streams have the change', () => updates().length === 4)
  const { rows: changed = [], ...change } = updates()[3] ?? {}
  t.match(change, { from: index, remove: EmptyArray, index: catalog.health.topics.instances('web').index })
  t.equal(changed.length, 1, 'only the changed row is sent')
  t.match(JSON.parse(changed[0]?.[1] ?? ''), { id: 'up', status: 'critical' })
  end.abort()
  await Promise.all(streams)
  rpc.close()
})

void t.test(
  'a client agent parses a valid catalog update from a server, and rejects an update in an unsupported format',
  t => {
    const view = { kind: 'service', name: 'web', index: 1 }
    const rows = [['node/n1', '{}']]
    t.strictSame(viewMethods.stream.readResponse({ ...view, rows }), {
      ...view,
      fingerprint: '',
      isFiltered: false,
      from: undefined,
      isDenied: false,
      rows,
      remove: [],
    })
    t.strictSame(viewMethods.stream.readResponse({ ...view, filtered: true, from: 1, rows, remove: ['a'] }), {
      ...view,
      fingerprint: '',
      isFiltered: true,
      from: 1,
      isDenied: false,
      rows,
      remove: ['a'],
    })
    t.throws(
      () => viewMethods.stream.readResponse({ ...view, kind: 'instances', rows }),
      { code: 'CLUSTER_MESSAGE' },
      'without revisions',
    )
    for (const bad of [
      { nodes: [], services: [], checks: [] },
      { rows: [['node/n1']] },
      { rows: [{}] },
      { rows: [[1, '']] },
      { from: 'x', rows: [] },
      { from: 1, rows: [], remove: [1] },
      { rows: [], rights: 1 },
    ])
      t.throws(() => viewMethods.stream.readResponse({ ...view, ...bad }), { code: 'CLUSTER_MESSAGE' })
    t.end()
  },
)

void t.test('a server retains no view for a stream that closed while its request waited', async t => {
  const catalog = await catalogOf(t)
  const barrier = deferred()
  const barriers = t.capture(catalog, 'barrier', () => barrier.promise)
  const { address, hub } = await serverOf(t, catalog)
  const rpc = createRpcClient({ clock: systemClock })
  t.teardown(() => {
    rpc.close()
  })
  const end = new AbortController()
  const empty = { stream: 'one', add: [], remove: [] }
  void rpc.stream(address, 'view/entries', empty, () => undefined, end.signal).catch(() => undefined)
  await until('the stream is open', () => hub.size.streams === 1)
  const update = rpc.call(address, viewMethods.update.name, {
    ...empty,
    add: [{ kind: 'service', name: 'web', index: 99 }],
  })
  await until('the request waits', () => barriers.calls.length === 1)
  end.abort()
  await until('the stream is closed', () => hub.size.streams === 0)
  barrier.resolve()
  await update
  t.equal(hub.size.views, 0)
})
