import t from 'tap'
import { apiOrigin } from '../../../src/agent/sources/api/kind.js'
import { checkData, serviceData } from '../../../src/agent/sync/catalog-data.js'
import { pushNode, rebootedOutput } from '../../../src/catalog/index.js'
import { deferred } from '../../../src/lib/async/deferred.js'
import { addPolicy, addToken, byName } from '../../acl/store/requests.js'
import { until } from '../../support/until.js'
import { check, putWithChecks, service } from '../definitions.js'
import { own, syncing } from '../syncing.js'

const none = { services: [], checks: [] }

/** Counts the full syncs that have completed. */
const fullSyncs = ({ log }: Awaited<ReturnType<typeof syncing>>): number =>
  log.messages('debug').filter(message => message === 'compared this node with the catalog').length

/** Advances the clock, and returns the number of full syncs that this starts. */
async function fullSyncsWithin(agent: Awaited<ReturnType<typeof syncing>>, ms: number): Promise<number> {
  const before = fullSyncs(agent)
  await agent.clock.advance(ms)
  await agent.sync.pushed()
  return fullSyncs(agent) - before
}

t.test('a local change is pushed to the catalog without a full anti-entropy sync', async t => {
  const agent = await syncing(t)
  await agent.sync.start()
  agent.written()
  agent.local.putService(service('web'), apiOrigin)
  await agent.sync.pushed()
  t.strictSame([agent.written(), fullSyncs(agent)], [['web'], 1])
  t.equal(await fullSyncsWithin(agent, 52_499), 0)
  t.equal(await fullSyncsWithin(agent, 1), 1)
  t.strictSame(agent.written(), [], 'a full sync that finds no difference writes nothing')
})

t.test('the delay of a full sync after the list of servers changes grows with the cluster', async t => {
  for (const [members, delayMs] of [
    [64, 750],
    [128, 1500],
    [5000, 10_500],
  ] as const) {
    const agent = await syncing(t, { members })
    await agent.sync.start()
    agent.sync.scheduleFullSync()
    t.strictSame([await fullSyncsWithin(agent, delayMs - 1), await fullSyncsWithin(agent, 1)], [0, 1], `${members}`)
  }
})

t.test('in a large cluster, an agent that has never synced does so within 3 s after a server appears', async t => {
  const agent = await syncing(t, { members: 5000 })
  agent.outage.on = true
  void agent.sync.start()
  await agent.sync.pushed()
  agent.outage.on = false
  agent.sync.scheduleFullSync()
  t.equal(await fullSyncsWithin(agent, 1500), 1)
})

t.test('the interval of full anti-entropy syncs grows with each doubling of the cluster above 128 members', async t => {
  for (const [members, factor] of [
    [128, 1],
    [129, 2],
    [256, 2],
    [257, 3],
    [8192, 7],
  ] as const) {
    const agent = await syncing(t, { members })
    await agent.sync.start()
    const counts = [await fullSyncsWithin(agent, factor * 52_500 - 1), await fullSyncsWithin(agent, 1)]
    t.strictSame(counts, [0, 1], `${members}`)
  }
})

t.test('a forced full sync before anti-entropy has started removes nothing from the catalog', async t => {
  const { catalog, sync } = await syncing(t)
  await pushNode(catalog, {
    node: own,
    put: { services: [serviceData('n1', service('web'))], checks: [] },
    remove: none,
  })
  sync.syncFullNow()
  await sync.pushed()
  t.ok(catalog.services.get('n1', 'web'))
})

t.test('changes and full syncs that become due during a catalog write run after it, one at a time', async t => {
  const agent = await syncing(t)
  const { local, sync, outage, written } = agent
  await sync.start()
  written()
  for (const [id, isFullDue] of [
    ['a', false],
    ['b', true],
  ] as const) {
    const stall = deferred<void>()
    outage.stall = stall.promise
    local.putService(service(`${id}1`), apiOrigin)
    await until('the write has started', () => written().length > 0)
    local.putService(service(`${id}2`), apiOrigin)
    if (isFullDue) sync.syncFullNow()
    await agent.clock.advance(1)
    t.strictSame(written(), [], 'no second write overlaps the first')
    stall.resolve()
    await sync.pushed()
    t.strictSame([written(), fullSyncs(agent)], [[`${id}2`], isFullDue ? 2 : 1])
  }
})

t.test(
  'anti-entropy leaves no timer and writes nothing once it is stopped, and catches up when it resumes',
  async t => {
    const { local, sync, clock, written } = await syncing(t)
    local.putCheck(check('date'), apiOrigin)
    local.setStatus('date', 'passing', 'first')
    await sync.start()
    local.setStatus('date', 'passing', 'deferred')
    written()
    await sync.stop()
    local.putService(service('web'), apiOrigin)
    sync.scheduleFullSync()
    await Promise.all([sync.pushed(), sync.retryDenied()])
    t.strictSame([written(), clock.pending], [[], 0])
    sync.resume()
    await sync.pushed()
    t.strictSame(written(), ['web'])
  },
)

t.test('a full anti-entropy sync corrects check output only if check_update_interval is 0', async t => {
  for (const [interval, output] of [
    [0, ''],
    [300_000, 'other'],
  ] as const) {
    const { catalog, local, sync } = await syncing(t, { interval })
    const stored = { ...checkData('n1', local.putCheck(check('disk'), apiOrigin)!), output: 'other' }
    await pushNode(catalog, { node: own, put: { services: [], checks: [stored] }, remove: none })
    await sync.start()
    t.equal(catalog.checks.get('n1', 'disk')?.output, output)
  }
})

t.test(
  'with enable_tag_override, a full anti-entropy sync does not overwrite tags that have just changed locally',
  async t => {
    const { catalog, local, sync } = await syncing(t)
    local.putService(service('web', { tags: ['old'], enableTagOverride: true }), apiOrigin)
    await sync.start()
    local.putService(service('web', { tags: ['new'], enableTagOverride: true }), apiOrigin)
    sync.syncFullNow()
    await sync.pushed()
    t.strictSame(
      [catalog.services.get('n1', 'web')?.tags, local.services().get('web')?.definition.tags],
      [['new'], ['new']],
    )
  },
)

t.test('anti-entropy logs the first 50 entries that it removes from the catalog, and counts the rest', async t => {
  const { catalog, sync, log, metrics } = await syncing(t)
  const services = Array.from({ length: 53 }, (_, i) => serviceData('n1', service(`s${i}`)))
  await pushNode(catalog, { node: own, put: { services, checks: [] }, remove: none })
  await sync.start()
  t.equal(log.messages('info').length, 50)
  t.strictSame(
    log.lines.filter(({ level }) => level === 'warn').map(({ fields }) => fields),
    [{ count: 3 }],
  )
  t.equal(metrics.values.get('sync.corrections'), 53)
})

t.test(
  'a service deregistration that ACLs denied is retried within seconds, even if the agent cannot read the service',
  async t => {
    const tokens = { agent: '', configFileServiceRegistration: '', default: '' }
    const agent = await syncing(t, { tokens })
    const { catalog, local, sync, metrics, written } = agent
    putWithChecks(local, service('web', { checks: [check('up')] }), apiOrigin)
    await addPolicy(catalog, 'all', 'node_prefix "" { policy = "write" } service_prefix "" { policy = "write" }')
    tokens.agent = tokens.default = (await addToken(catalog, { policies: [byName('all')] })).secret
    await sync.start()
    tokens.agent = tokens.default = (await addToken(catalog, {})).secret
    local.removeService('web')
    await sync.pushed()
    t.equal(metrics.now('sync.refused'), 1)
    written()
    t.equal(await fullSyncsWithin(agent, 1250), 1)
    t.strictSame(written(), ['-web'])
  },
)

t.test('a request for a full sync is ignored before the start, but not during another full sync', async t => {
  const agent = await syncing(t)
  agent.sync.scheduleFullSync()
  t.equal(await fullSyncsWithin(agent, 3000), 0)
  const first = agent.sync.start()
  agent.sync.scheduleFullSync()
  await first
  t.equal(await fullSyncsWithin(agent, 3000), 1)
})

t.test('a full sync restores the results that the servers discarded after a reboot, without a warning', async t => {
  const agent = await syncing(t)
  const { catalog, local, sync, log } = agent
  for (const status of ['critical', 'passing'] as const) local.putCheck(check(status, { status }), apiOrigin)
  await sync.start()
  const checks = [...local.checks().values()].map(one =>
    checkData('n1', { ...one, status: 'critical', output: rebootedOutput }),
  )
  await pushNode(catalog, { node: own, put: { services: [], checks }, remove: none })
  await fullSyncsWithin(agent, 60_000)
  t.strictSame(
    catalog.checks.ofNode('n1').map(({ status, output }) => status + output),
    ['critical', 'passing'],
  )
  t.strictSame(log.messages('warn'), [])
})

t.test('the first output of an edited check is synced at once, although its status stays the same', async t => {
  const { local, sync, catalog } = await syncing(t)
  await sync.start()
  const report = async (output: string) => {
    local.setStatus('disk', 'critical', output)
    await sync.pushed()
    return catalog.checks.get(own.node, 'disk')?.output
  }
  local.putCheck(check('disk'), apiOrigin)
  t.equal(await report('before'), 'before')
  local.putCheck({ ...check('disk'), notes: 'edited' }, apiOrigin)
  await sync.pushed()
  t.equal(await report('after the edit'), 'after the edit')
  t.equal(await report('later'), 'after the edit', 'later outputs are delayed again')
})
