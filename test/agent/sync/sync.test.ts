import t from 'tap'
import { apiOrigin } from '../../../src/agent/sources/api/kind.js'
import { fileKind } from '../../../src/agent/sources/files/kind.js'
import type { EntryOrigin } from '../../../src/agent/sources/source.js'
import { nodeData } from '../../../src/agent/sync/catalog-data.js'
import { LocalState } from '../../../src/agent/local-state.js'
import { compare, isEmpty } from '../../../src/agent/sync/compare.js'
import { catalogTarget } from '../../../src/agent/sync/target.js'
import { Catalog, deregister, pushNode } from '../../../src/catalog/index.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { deferred } from '../../../src/lib/async/deferred.js'
import { openMemoryStore } from '../../../src/store/index.js'
import { until } from '../../support/until.js'
import { check, putWithChecks, service } from '../definitions.js'
import { own, servers, syncing } from '../syncing.js'
import { EmptyArray } from '../../support/empty.js'
import fc from '../../support/fast-check.js'

const api: EntryOrigin = apiOrigin
const fromFile: EntryOrigin = { source: fileKind, at: { file: 'conf/web.json', line: 4, column: 3 } }
const put = (
  catalog: Catalog,
  services: Parameters<typeof pushNode>[1]['put']['services'],
  checks: Parameters<typeof pushNode>[1]['put']['checks'] = [],
) => pushNode(catalog, { node: own, put: { services, checks }, remove: { services: [], checks: [] } })

t.test("a check's status-change time is synced with its status; a differing time alone is not synced", async t => {
  const { catalog, local, sync, written } = await syncing(t)
  local.putCheck(check('old'), api, { status: 'passing', output: '', reported: true, since: 5 })
  local.putCheck(check('unknown'), api, { status: 'passing', output: '', reported: true })
  const record = (id: string) => ({
    node: 'n1',
    id,
    name: id,
    status: 'passing',
    notes: '',
    output: '',
    serviceId: '',
    type: 'ttl',
    definition: {},
  })
  await put(catalog, [], [record('old'), { ...record('unknown'), since: 7 }])
  const { revision } = catalog
  await sync.start()
  t.strictSame(written(), [], 'a missing or different timestamp causes no write')
  t.equal(catalog.revision, revision)
  local.setStatus('old', 'critical', '')
  await sync.pushed()
  t.strictSame(written(), ['old'])
  t.match(catalog.checks.get('n1', 'old'), { status: 'critical', since: 0 })
  await put(
    catalog,
    [],
    [
      { ...record('old'), status: 'critical', output: 'other', since: 99 },
      { ...record('unknown'), output: 'other' },
    ],
  )
  t.strictSame(
    ['old', 'unknown'].map(id => catalog.checks.get('n1', id)?.since),
    [0, 7],
    'an output change leaves the timestamp unchanged',
  )
  await put(catalog, [], [{ ...record('unknown'), status: 'warning' }])
  t.equal(catalog.checks.get('n1', 'unknown')?.since, undefined, 'a status change without a timestamp clears it')
})

t.test('changes to check intervals, check timeouts and service mesh fields are synced to the catalog', async t => {
  const { catalog, local, sync, written } = await syncing(t)
  const declare = (mode: string, times: Record<string, string>): void => {
    putWithChecks(
      local,
      service('web', { mesh: { proxy: { Mode: mode } }, checks: [check('up', { written: times })] }),
      api,
    )
  }
  declare('direct', { Interval: '10s', Timeout: '1s' })
  await sync.start()
  t.match(catalog.services.get('n1', 'web'), { mesh: { proxy: { Mode: 'direct' } } })
  t.match(catalog.checks.get('n1', 'up'), { interval: '10s', timeout: '1s' })
  written()
  declare('transparent', { Interval: '20s' })
  await sync.pushed()
  t.match(catalog.services.get('n1', 'web'), { mesh: { proxy: { Mode: 'transparent' } } })
  t.strictSame([catalog.checks.get('n1', 'up')?.interval, catalog.checks.get('n1', 'up')?.timeout], ['20s', undefined])
  t.strictSame(written(), ['web up'])
})

t.test('the first anti-entropy sync writes all services and checks in one batch, without warnings', async t => {
  const { catalog, local, sync, written, log } = await syncing(t)
  for (const id of ['a', 'b', 'c']) putWithChecks(local, service(id, { checks: [check(`${id}-check`)] }), fromFile)
  await sync.start()
  t.strictSame(written(), ['a b c a-check b-check c-check'])
  t.strictSame(
    catalog.services
      .ofNode('n1')
      .map(each => each.id)
      .sort(),
    ['a', 'b', 'c'],
  )
  t.strictSame(catalog.nodes.find('n1')?.meta, own.meta)
  t.strictSame(log.messages('warn'), [])
})

t.test('service and check changes made in one event loop turn reach the catalog in a single write', async t => {
  const { catalog, local, sync, written } = await syncing(t)
  await sync.start()
  written()
  putWithChecks(local, service('web'), api)
  const first = sync.pushed()
  putWithChecks(local, service('db', { checks: [check('ttl')] }), api)
  local.setStatus('ttl', 'passing', 'ok')
  await Promise.all([first, sync.pushed()])
  t.strictSame(written(), ['web db ttl'])
  t.equal(catalog.checks.get('n1', 'ttl')?.status, 'passing')
  local.removeService('db')
  await sync.pushed()
  t.strictSame(written(), ['-db -ttl'])
  t.equal(catalog.services.get('n1', 'db'), undefined)
  const revision = catalog.revision
  putWithChecks(local, service('web'), api)
  await sync.pushed()
  t.strictSame(written(), [])
  t.equal(catalog.revision, revision)
})

t.test('a local change made during an anti-entropy sync is pushed immediately after that sync', async t => {
  const { catalog, local, sync } = await syncing(t)
  await sync.start()
  putWithChecks(local, service('one'), api)
  const one = sync.pushed()
  await new Promise(resolve => {
    setImmediate(resolve)
  })
  putWithChecks(local, service('two'), api)
  await sync.pushed()
  t.ok(catalog.services.get('n1', 'two'))
  await one
})

t.test('a wait for anti-entropy to sync a change ends even if further changes never stop', async t => {
  let port = 0
  let unchanged: Promise<void> | undefined
  const change = (): void => {
    putWithChecks(local, service('web', { port: ++port }), api)
  }
  const { catalog, local, sync } = await syncing(t, {
    onWrite: () => {
      if (port === 0) return
      unchanged ??= sync.pushed()
      change()
    },
  })
  await sync.start()
  change()
  await sync.pushed()
  await unchanged
  t.ok((catalog.services.get('n1', 'web')?.port ?? 0) > 0)
})

t.test("external changes to the node's catalog entries are reverted and logged within a minute", async t => {
  const { catalog, clock, local, sync, log, metrics } = await syncing(t)
  putWithChecks(local, service('web', { port: 80, tags: ['mine'] }), fromFile)
  putWithChecks(local, service('gone'), api)
  local.putCheck(check('disk', { status: 'passing' }), fromFile)
  await sync.start()
  const web = catalog.services.get('n1', 'web')
  const disk = catalog.checks.get('n1', 'disk')
  if (web === undefined || disk === undefined) throw new Error('not synced')
  await put(
    catalog,
    [
      { ...web, tags: ['theirs'] },
      { ...web, id: 'extra', name: 'extra' },
    ],
    [
      { ...disk, status: 'critical' },
      { ...disk, id: 'foreign' },
    ],
  )
  await catalog.execute(deregister({ node: 'n1', serviceId: 'gone' }))
  await clock.advance(60_000)
  await until(
    'the external changes are reverted',
    () => catalog.services.get('n1', 'gone') !== undefined && catalog.services.get('n1', 'extra') === undefined,
  )
  t.strictSame(catalog.services.get('n1', 'web')?.tags, ['mine'])
  t.equal(catalog.checks.get('n1', 'disk')?.status, 'passing')
  t.equal(catalog.checks.get('n1', 'foreign'), undefined)
  await until('the corrections are logged', () => log.messages('warn').length > 0)
  t.strictSame(
    log.lines.filter(line => line.level === 'warn').map(line => line.fields),
    [
      { entry: 'service web', owner: 'conf/web.json:4', reason: 'changed by someone else' },
      { entry: 'service gone', owner: 'api', reason: 'missing in the catalog' },
      { entry: 'service extra', owner: 'nobody', reason: 'registered by someone else' },
      { entry: 'check disk', owner: 'conf/web.json:4', reason: 'changed by someone else' },
      { entry: 'check foreign', owner: 'nobody', reason: 'registered by someone else' },
    ],
  )
  t.equal(metrics.values.get('sync.corrections'), 5)
})

t.test("anti-entropy does not touch the serfHealth check or the server's built-in consul service", async t => {
  const { catalog, clock, local, sync, log } = await syncing(t)
  await put(catalog, servers === undefined ? [] : [{ ...servers, node: 'n1' }], [
    {
      node: 'n1',
      id: 'serfHealth',
      name: 'Serf Health Status',
      status: 'passing',
      notes: '',
      output: 'Agent alive and reachable',
      serviceId: '',
      type: '',
      definition: {},
    },
  ])
  local.putCheck(check('serfHealth'), api)
  await sync.start()
  local.removeCheck('serfHealth')
  await sync.pushed()
  await clock.advance(60_000)
  t.equal(catalog.checks.get('n1', 'serfHealth')?.status, 'passing')
  t.equal(catalog.services.get('n1', 'consul')?.port, 8300)
  t.strictSame(log.messages('warn'), [])
})

t.test("a local service with the ID consul replaces the server's built-in service until removed", async t => {
  const { catalog, clock, local, sync, log } = await syncing(t)
  await put(catalog, servers === undefined ? [] : [{ ...servers, node: 'n1' }])
  await sync.start()
  const port = (): number | undefined => catalog.services.get('n1', 'consul')?.port
  putWithChecks(local, service('consul', { port: 7 }), api)
  await sync.pushed()
  t.equal(port(), 7)
  await put(catalog, servers === undefined ? [] : [{ ...servers, node: 'n1' }])
  await clock.advance(60_000)
  await until('the local service is restored', () => port() === 7)
  local.removeService('consul')
  await sync.pushed()
  t.match(
    catalog.services.get('n1', 'consul'),
    { ...servers, tags: EmptyArray },
    'removing the local service restores the built-in service',
  )
  await put(catalog, [{ ...service('consul', { port: 9 }), node: 'n1' }])
  await clock.advance(60_000)
  await until('the external change is reverted', () => port() === 8300)
  t.match(catalog.services.get('n1', 'consul'), { ...servers, tags: EmptyArray })
  await until('both corrections are logged', () => log.messages('warn').length === 2)
})

t.test('a service with enable_tag_override adopts the tags from the catalog', async t => {
  const { catalog, clock, local, sync, log } = await syncing(t)
  putWithChecks(local, service('open', { tags: ['mine'], enableTagOverride: true, port: 1 }), api)
  await sync.start()
  const open = catalog.services.get('n1', 'open')
  if (open === undefined) throw new Error('not synced')
  await put(catalog, [{ ...open, tags: ['theirs'] }])
  await clock.advance(60_000)
  await until('the agent has the tags', () => local.services().get('open')?.definition.tags[0] === 'theirs')
  t.strictSame(catalog.services.get('n1', 'open')?.tags, ['theirs'])
  t.strictSame(log.messages('warn'), [])
  await put(catalog, [{ ...open, tags: ['theirs'], port: 2 }])
  await clock.advance(60_000)
  await until('the port is restored', () => catalog.services.get('n1', 'open')?.port === 1)
  t.strictSame(catalog.services.get('n1', 'open')?.tags, ['theirs'])
})

t.test('a failed anti-entropy sync is retried with the next change, or by a full sync within 10 s', async t => {
  const { catalog, clock, local, sync, outage, log } = await syncing(t)
  await sync.start()
  outage.on = true
  putWithChecks(local, service('web'), api)
  await sync.pushed()
  t.strictSame(log.messages('error'), ['failed to sync local state to the catalog; retrying'])
  t.equal(catalog.services.get('n1', 'web'), undefined)
  await clock.advance(600_000)
  outage.on = false
  await clock.advance(10_000)
  await until('the retry is done', () => catalog.services.get('n1', 'web'))
  outage.on = true
  putWithChecks(local, service('two'), api)
  await sync.pushed()
  outage.on = false
  putWithChecks(local, service('three'), api)
  await sync.pushed()
  t.ok(catalog.services.get('n1', 'two') !== undefined && catalog.services.get('n1', 'three') !== undefined)
  t.strictSame(log.messages('warn'), [], 'delayed local changes are not logged as corrections')
})

t.test('if the first anti-entropy sync failed, a changed check is synced together with its service', async t => {
  const { clock, local, sync, outage, written, log } = await syncing(t, { remote: true })
  putWithChecks(local, service('web'), api)
  local.putCheck(check('up', { serviceId: 'web' }), api)
  outage.on = true
  const ready = sync.start()
  await clock.advance(0)
  outage.on = false
  local.setStatus('up', 'passing', '')
  await sync.pushed()
  t.strictSame(written(), ['web up'])
  t.notMatch(JSON.stringify(log.lines), 'Missing service registration')
  await clock.advance(10_000)
  await ready
})

t.test('syncing a check restores its service if the catalog has lost it, without an error', async t => {
  const { catalog, local, sync, log } = await syncing(t, { remote: true })
  putWithChecks(local, service('web'), api)
  local.putCheck(check('up', { serviceId: 'web' }), api)
  await sync.start()
  await catalog.execute(deregister({ node: 'n1', serviceId: 'web' }))
  local.setStatus('up', 'passing', '')
  await sync.pushed()
  t.equal(catalog.checks.get('n1', 'up')?.status, 'passing')
  t.strictSame(log.messages('error'), [])
})

t.test('a 1 s wait for a stalled anti-entropy sync ends when the oldest unsynced change is 1 s old', async t => {
  const { clock, local, sync, outage } = await syncing(t)
  await sync.start()
  const server = deferred()
  outage.stall = server.promise
  const waited = async (id: string): Promise<number> => {
    const start = clock.monotonic()
    putWithChecks(local, service(id), api)
    const [end] = await Promise.all([sync.pushedWithin(1000).then(() => clock.monotonic()), clock.advance(5000)])
    return end - start
  }
  t.strictSame([await waited('one'), await waited('two')], [1000, 0])
  server.resolve()
})

t.test('a scheduled full anti-entropy sync runs within 3 s, and a forced full sync runs immediately', async t => {
  const { catalog, clock, sync, outage, node } = await syncing(t)
  outage.on = true
  const ready = sync.start()
  await clock.advance(0)
  outage.on = false
  sync.scheduleFullSync()
  await clock.advance(3000)
  await ready
  t.ok(catalog.nodes.find('n1'))
  node.data = { ...own, meta: { rack: 'r2' } }
  sync.syncFullNow()
  await until('the node is written', () => catalog.nodes.find('n1')?.meta?.rack === 'r2')
})

t.test("a change of only a check's output is synced after a delay, or at once with a status change", async t => {
  const { catalog, clock, local, sync, written } = await syncing(t, { interval: 10_000 })
  local.putCheck(check('date'), api)
  await sync.start()
  local.setStatus('date', 'passing', 'first')
  await sync.pushed()
  t.equal(catalog.checks.get('n1', 'date')?.output, 'first', 'the first output is synced without delay')
  const revision = catalog.revision
  written()
  for (const text of ['1', '2', '3']) {
    local.setStatus('date', 'passing', text)
    await clock.advance(2000)
  }
  t.strictSame(written(), [])
  t.equal(catalog.revision, revision)
  await clock.advance(9000)
  await until('the newest output is sent', () => catalog.checks.get('n1', 'date')?.output === '3')
  t.strictSame(written(), ['date'])
  local.setStatus('date', 'passing', '4')
  local.setStatus('date', 'critical', '5')
  await sync.pushed()
  t.match(catalog.checks.get('n1', 'date'), { status: 'critical', output: '5' })
  written()
  await clock.advance(30_000)
  t.strictSame(written(), [], 'output that was synced with a status is not sent again')
})

t.test('with a check_update_interval of 0, every change of check output is synced to the catalog', async t => {
  const { catalog, local, sync } = await syncing(t, { interval: 0 })
  local.putCheck(check('date'), api)
  await sync.start()
  for (const text of ['1', '2', '3']) {
    local.setStatus('date', 'passing', text)
    await sync.pushed()
    t.equal(catalog.checks.get('n1', 'date')?.output, text)
  }
})

const id: fc.Arbitrary<string> = fc.constantFrom('a', 'b', 'c', 'd', 'consul')
const anyService = fc.record({
  id,
  port: fc.nat(3),
  tags: fc.uniqueArray(fc.constantFrom('x', 'y')),
  enableTagOverride: fc.boolean(),
  address: fc.constantFrom('', '10.0.0.1'),
})
const anyCheck = fc.record({
  id: fc.constantFrom('c1', 'c2', 'c3', 'serfHealth'),
  serviceId: fc.option(id, { nil: '' }),
  status: fc.constantFrom('passing' as const, 'critical' as const),
  notes: fc.constantFrom('', 'n'),
})

t.test('a full anti-entropy sync makes any catalog match the local services and checks in one pass', async t => {
  await fc.assert(
    fc.asyncProperty(
      fc.array(anyService),
      fc.array(anyCheck),
      fc.array(anyService),
      fc.array(anyCheck),
      async (services, checks, foreign, foreignChecks) => {
        const store = openMemoryStore()
        const catalog = await Catalog.open({ store, clock: systemClock })
        const target = catalogTarget(catalog)
        const local = new LocalState({ discardOutput: false, now: () => 0 })
        for (const each of services) putWithChecks(local, service(each.id, each), api)
        for (const each of checks)
          if (each.serviceId === '' || local.services().has(each.serviceId)) local.putCheck(check(each.id, each), api)
        const theirs = new Map(foreign.map(each => [each.id, { ...service(each.id, each), node: 'n1' }]))
        await put(
          catalog,
          [...theirs.values()],
          foreignChecks
            .filter(each => each.serviceId === '' || theirs.has(each.serviceId))
            .map(each => ({ node: 'n1', name: each.id, output: '', type: 'ttl', definition: {}, ...each })),
        )
        const livenessBefore = catalog.checks.get('n1', 'serfHealth')
        const options = { ignoreOutput: false, consulService: undefined }
        const { changes, tags } = compare(local, await target.read('n1', ''), own, options)
        for (const [serviceId, foreignTags] of tags) local.adoptTags(serviceId, foreignTags)
        await target.write(changes, '')
        const again = compare(local, await target.read('n1', ''), own, options)
        t.equal(isEmpty(again.changes), true)
        t.strictSame(again.corrections, [])
        t.strictSame(
          catalog.services
            .ofNode('n1')
            .map(({ id, port, tags }) => ({ id, port, tags }))
            .sort((a, b) => (a.id < b.id ? -1 : 1)),
          [...local.services().values()]
            .map(({ definition: { id, port, tags } }) => ({ id, port, tags }))
            .sort((a, b) => (a.id < b.id ? -1 : 1)),
        )
        t.strictSame(
          new Set(
            catalog.checks
              .ofNode('n1')
              .map(each => each.id)
              .filter(each => each !== 'serfHealth'),
          ),
          new Set([...local.checks().keys()].filter(each => each !== 'serfHealth')),
        )
        const liveness = catalog.checks.get('n1', 'serfHealth')
        if (livenessBefore?.serviceId === '') t.equal(liveness?.status, livenessBefore.status)
        catalog.close()
        await store.close()
      },
    ),
    { numRuns: 60 },
  )
})

t.test("the node's catalog entry includes its tagged addresses and Consul's metadata keys", async t => {
  const settings = {
    nodeName: 'n1',
    advertiseAddr: '10.0.0.1',
    advertiseAddrWan: '2001:db8::1',
    taggedAddresses: { vpn: '10.8.0.1' },
    nodeMeta: { rack: 'r1' },
    consulVersion: '1.21',
    version: '',
  }
  t.strictSame(nodeData(settings as unknown as Parameters<typeof nodeData>[0], 'id'), {
    node: 'n1',
    id: 'id',
    address: '10.0.0.1',
    taggedAddresses: {
      lan: '10.0.0.1',
      lan_ipv4: '10.0.0.1',
      wan: '2001:db8::1',
      wan_ipv6: '2001:db8::1',
      vpn: '10.8.0.1',
    },
    meta: { 'rack': 'r1', 'consul-version': '1.21.0', 'consul-network-segment': '' },
  })
})
