import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { reconcile } from '../../../../src/cluster/membership/reconcile-task.js'
import { systemClock } from '../../../../src/lib/async/clock.js'
import { hours } from '../../../../src/lib/time/duration.js'
import type { DeclaredChange } from '../../../../src/config/index.js'
import { EmptyArray } from '../../../support/empty.js'
import { until } from '../../../support/until.js'
import { check, service } from '../../definitions.js'
import { agentDirs, startNode } from '../../node.js'

const summarize = (changes: readonly DeclaredChange[]): readonly string[] =>
  changes.map(({ kind, op, id }) => `${op} ${kind} ${id}`)
const web = { service: { name: 'web', port: 80, check: { id: 'web-ttl', ttl: '1h' } } }

t.test('reloading equivalent config files changes nothing and writes nothing to the catalog', async t => {
  const at = agentDirs(t, { 'web.json': web, 'node.json': { check: { id: 'disk', name: 'disk', ttl: '1h' } } })
  const { agent, catalog, metrics } = await startNode(t, at)
  await agent.reportTtl('web-ttl', 'passing', 'fine')
  const before = {
    revision: catalog.revision,
    checks: JSON.stringify([...agent.checks().values()]),
    settings: agent.settings,
  }
  const reports = [await agent.reload('api'), await agent.reload('signal')]
  at.write('web.json', JSON.stringify(web, null, 4))
  reports.push(await agent.reload('api'))
  for (const report of reports)
    t.match(report, {
      outcome: 'applied',
      changes: EmptyArray,
      settings: EmptyArray,
      needsRestart: EmptyArray,
      diagnostics: EmptyArray,
    })
  t.strictSame(
    reports.map(report => report.number),
    [2, 3, 4],
  )
  t.equal(catalog.revision, before.revision)
  t.equal(agent.settings, before.settings)
  t.equal(
    JSON.stringify([...agent.checks().values()].map(each => ({ ...each, origin: undefined }))),
    JSON.stringify((JSON.parse(before.checks) as object[]).map(each => ({ ...each, origin: undefined }))),
  )
  t.strictSame([metrics.values.get('reload.failures'), metrics.values.get('reload.older_config')], [undefined, 0])
})

t.test('a config error retains the time of its first occurrence across reloads', async t => {
  const at = agentDirs(t, { 'web.json': web })
  let offset = 0
  const { agent } = await startNode(t, at, { clock: { ...systemClock, now: () => systemClock.now() + offset } })
  at.write('web.json', '{"service": {"nmae": "web"}}')
  const { at: first, diagnostics } = await agent.reload('api')
  t.ok(diagnostics.length > 0)
  t.ok(diagnostics.every(({ since }) => since === first))
  at.write('web.json', '\n{"service": {"nmae": "web"}}')
  at.write('more.json', '{"service": {"nmae": "more"}}')
  // Two reloads can happen within one millisecond.
  offset = 1000
  const later = await agent.reload('api')
  t.ok(later.at > first)
  for (const { at: origin, since } of later.diagnostics)
    t.equal(since, origin?.file.endsWith('web.json') === true ? first : later.at)
})

t.test('the age of a config error grows although the clock is set back', async t => {
  const at = agentDirs(t, { 'web.json': web })
  const offsets = { wall: 0, monotonic: 0 }
  const clock = {
    ...systemClock,
    now: () => systemClock.now() + offsets.wall,
    monotonic: () => systemClock.monotonic() + offsets.monotonic,
  }
  const { agent, metrics } = await startNode(t, at, { clock })
  at.write('web.json', '{"service": {"nmae": "web"}}')
  await agent.reload('api')
  offsets.wall = -86_400_000
  offsets.monotonic = hours(1)
  t.ok((metrics.now('reload.oldest_error_seconds') ?? 0) >= 3600)
})

t.test('a reload applies only the added, changed and removed services and checks', async t => {
  const at = agentDirs(t, {
    'web.json': web,
    'old.json': { service: { name: 'old' }, check: { id: 'old-check', name: 'old', ttl: '1h' } },
  })
  const { agent, catalog } = await startNode(t, at)
  await agent.registerService({
    definition: service('api', { checks: [check('api-ttl')] }),
    replaceExistingChecks: false,
  })
  await agent.reportTtl('web-ttl', 'warning', 'kept')
  at.write('web.json', { service: { ...web.service, port: 81, tags: ['new'] } })
  at.write('added.json', { services: [{ name: 'added', check: { id: 'added-ttl', ttl: '1h' } }] })
  at.write('old.json', undefined)
  const report = await agent.reload('api')
  t.strictSame([...summarize(report.changes)].sort(), [
    'add service added',
    'change service web',
    'remove check old-check',
    'remove service old',
  ])
  t.strictSame([...agent.services().keys()].sort(), ['added', 'api', 'web'])
  t.match(agent.checks().get('web-ttl'), { status: 'warning', output: 'kept', serviceTags: ['new'] })
  t.strictSame(
    catalog.services
      .ofNode('n1')
      .map(each => `${each.id}:${each.port}`)
      .sort(),
    ['added:0', 'api:0', 'consul:8300', 'web:81'],
  )
  t.strictSame(catalog.checks.get('n1', 'web-ttl')?.serviceTags, ['new'])
  t.equal(catalog.checks.get('n1', 'old-check'), undefined)
  t.strictSame(agent.lastReload, report)
})

t.test("a configured service with the ID consul replaces the server's built-in service until removed", async t => {
  const at = agentDirs(t, { 'consul.json': { service: { name: 'consul', port: 7, check: { id: 'c', ttl: '1h' } } } })
  const { agent, catalog, log } = await startNode(t, at)
  const port = (): number | undefined => catalog.services.get('n1', 'consul')?.port
  t.equal(port(), 7)
  t.equal(catalog.checks.get('n1', 'c')?.serviceId, 'consul')
  await reconcile(
    { catalog, countsAsAlive: () => true, reconnectTimeout: hours(1), clock: systemClock, log },
    new AbortController().signal,
  )
  t.equal(port(), 7, 'reconciliation does not restore the built-in service')
  at.write('consul.json', undefined)
  await agent.reload('api')
  t.equal(port(), 8300)
  t.equal(catalog.checks.get('n1', 'c'), undefined)
  await agent.registerService({ definition: service('consul', { port: 9 }), replaceExistingChecks: false })
  t.equal(port(), 9)
  await agent.deregisterService('consul')
  t.equal(port(), 8300)
})

t.test('a check that a reload moves to another service retains its status', async t => {
  const at = agentDirs(t, { 'a.json': { service: { name: 'a', check: { id: 'moving', ttl: '1h' } } } })
  const { agent, catalog } = await startNode(t, at)
  await agent.reportTtl('moving', 'passing', 'fine')
  at.write('a.json', { service: { name: 'b', check: { id: 'moving', ttl: '1h' } } })
  await agent.reload('api')
  t.match(agent.checks().get('moving'), { serviceId: 'b', status: 'passing' })
  t.match(catalog.checks.get('n1', 'moving'), { serviceId: 'b', status: 'passing' })
  at.write('a.json', { service: { name: 'b' }, check: { id: 'moving', name: 'm', ttl: '1h' } })
  await agent.reload('api')
  t.matchStrict(agent.checks().get('moving'), { serviceId: '' })
  t.matchStrict(catalog.checks.get('n1', 'moving'), { serviceId: '' })
})

t.test('a broken config file is logged and its last good content is used, also after a restart', async t => {
  const at = agentDirs(t, { 'web.json': web })
  const first = await startNode(t, at)
  at.write('web.json', '{"service": {"name": "web"')
  at.write('good.json', { service: { name: 'good' } })
  const report = await first.agent.reload('api')
  t.equal(report.outcome, 'partly')
  t.strictSame(summarize(report.changes), ['add service good'])
  t.strictSame([...first.agent.services().keys()].sort(), ['good', 'web'])
  t.equal(first.agent.files.find(file => file.path.endsWith('web.json'))?.state, 'last-good')
  const finding = first.log.lines.find(line => line.message === 'configuration error')
  t.match(finding?.fields, { at: /conf.web\.json:1:\d+/, found: /./ })
  t.strictSame([first.metrics.values.get('reload.failures'), first.metrics.values.get('reload.older_config')], [1, 1])
  await first.stop()
  const second = await startNode(t, at)
  t.strictSame([...second.agent.services().keys()].sort(), ['good', 'web'])
  t.equal(second.agent.lastReload.outcome, 'partly')
  t.equal(second.metrics.values.get('reload.older_config'), 1)
  at.write('web.json', { service: { ...web.service, port: 82 } })
  t.match(await second.agent.reload('signal'), { outcome: 'applied', changes: [{ op: 'change', id: 'web' }] })
  t.equal(second.metrics.values.get('reload.older_config'), 0)
})

t.test('a reload restores configured services and checks that an API client removed or replaced', async t => {
  const at = agentDirs(t, {
    'agent.json': { reject_api_overrides: false },
    'web.json': web,
    'disk.json': { check: { id: 'disk', name: 'disk', ttl: '1h' } },
  })
  const { agent, catalog, log } = await startNode(t, at)
  t.equal(await agent.deregisterService('web'), true)
  t.equal(await agent.deregisterCheck('disk'), true)
  t.equal(catalog.services.get('n1', 'web'), undefined)
  t.strictSame([...summarize((await agent.plan()).changes)].sort(), ['add check disk', 'add service web'])
  t.strictSame([...summarize((await agent.reload('api')).changes)].sort(), ['add check disk', 'add service web'])
  t.ok(catalog.services.get('n1', 'web'))
  await agent.registerService({ definition: service('web', { port: 99 }), replaceExistingChecks: true })
  t.equal(catalog.services.get('n1', 'web')?.port, 99)
  await agent.reload('api')
  t.equal(catalog.services.get('n1', 'web')?.port, 80)
  t.strictSame(log.messages('warn'), [
    'a service is overridden through the API, and differs from its file',
    'a check is overridden through the API, and differs from its file',
    'a service is overridden through the API, and differs from its file',
    'a check is overridden through the API, and differs from its file',
  ])
})

t.test('a reload applies reloadable settings, and reports the others as needing a restart', async t => {
  const at = agentDirs(t, { 'agent.json': { node_meta: { rack: 'r1' }, ports: { dns: 8600 } } })
  const { agent, catalog, log } = await startNode(t, at)
  const seen: string[] = []
  agent.onSettings(settings => {
    seen.push(settings.nodeMeta.rack ?? '')
  })
  at.write('agent.json', {
    node_meta: { rack: 'r2' },
    ports: { dns: 8601 },
    dns_config: { node_ttl: '2s' },
    discard_check_output: true,
  })
  const plan = await agent.plan()
  const report = await agent.reload('api')
  t.strictSame(plan.settings, report.settings)
  t.ok(report.settings.includes('node_meta') && report.settings.includes('dns_config.node_ttl'))
  t.match(report.needsRestart, [{ key: 'ports.dns', running: 8600, written: 8601, at: { line: 1 } }])
  t.match(agent.settings, { nodeMeta: { rack: 'r2' }, ports: { dns: 8600 }, dns: { nodeTtl: 2000 } })
  t.strictSame(seen, ['r2'])
  await until('the node is written', () => catalog.nodes.find('n1')?.meta?.rack === 'r2')
  t.match(log.lines.find(line => line.message === 'a setting needs a restart')?.fields, {
    key: 'ports.dns',
    running: 8600,
    written: 8601,
  })
  t.strictSame((await agent.reload('api')).settings, [])
  t.match(agent.lastReload.needsRestart, [{ key: 'ports.dns' }])
  at.write('agent.json', { node_meta: { rack: 'r3' }, ports: { dns: 'x' } })
  t.equal((await agent.reload('api')).outcome, 'refused')
  t.match(agent.settings, { nodeMeta: { rack: 'r2' } })
})

t.test('planning a reload (a dry run) changes nothing, not even the saved last good content of a file', async t => {
  const at = agentDirs(t, { 'web.json': web })
  const { agent, catalog } = await startNode(t, at)
  const { revision } = catalog
  at.write('web.json', { service: { ...web.service, port: 81 } })
  at.write('new.json', { service: { name: 'new' } })
  const first = await agent.plan()
  t.strictSame([...summarize(first.changes)].sort(), ['add service new', 'change service web'])
  t.strictSame(summarize((await agent.plan()).changes), summarize(first.changes))
  t.equal(catalog.revision, revision)
  t.equal(agent.lastReload.number, 1)
  at.write('web.json', '{')
  await agent.reload('api')
  t.strictSame([...agent.services().values()].map(({ definition: { id, port } }) => `${id} ${port}`).sort(), [
    'new 0',
    'web 80',
  ])
})

t.test('reload requests that arrive during a reload are all served by a single further reload', async t => {
  const at = agentDirs(t, { 'web.json': web })
  const { agent } = await startNode(t, at)
  at.write('more.json', { service: { name: 'more' } })
  const reported: number[] = []
  agent.onReload(report => {
    reported.push(report.number)
  })
  const reports = await Promise.all([
    agent.reload('api'),
    agent.reload('api'),
    agent.reload('signal'),
    agent.reload('api'),
  ])
  t.strictSame(
    reports.map(report => report.number),
    [2, 3, 3, 3],
  )
  t.strictSame(summarize(reports[0].changes), ['add service more'])
  t.strictSame(summarize(reports[1].changes), [])
  t.strictSame(reported, [2, 3])
})

t.test('the agent reloads when a config file is added, edited, broken or removed', async t => {
  const at = agentDirs(t, { 'agent.json': { reject_api_overrides: false }, 'web.json': web })
  const { agent, catalog, log } = await startNode(t, at, { watch: true })
  const file = path.join(at.conf, 'new.json')
  at.write('new.json', { service: { name: 'new', port: 1 } })
  await until('the service of the new file is in the catalog', () => catalog.services.get('n1', 'new')?.port === 1)
  t.match(agent.lastReload, { cause: 'file', outcome: 'applied' })
  t.equal(agent.services().get('new')?.origin.source.name, 'file')
  const number = agent.lastReload.number
  fs.writeFileSync(file, '{"service": {"na')
  fs.writeFileSync(file, '{"service": {"name": "new", "port": 2}}')
  await until('the edit is in the catalog', () => catalog.services.get('n1', 'new')?.port === 2)
  fs.writeFileSync(file, '{"service": ')
  await until('the broken file is reported', () => agent.lastReload.outcome === 'partly')
  t.equal(catalog.services.get('n1', 'new')?.port, 2)
  t.equal(
    log.messages('error').filter(message => message === 'configuration error').length,
    1,
    'the half-written version was not reported',
  )
  at.write('other.json', { service: { name: 'other' } })
  await until('another file is applied', () => catalog.services.get('n1', 'other'))
  t.equal(
    log.messages('error').filter(message => message === 'configuration error').length,
    1,
    'a known error is not logged again',
  )
  fs.rmSync(file)
  await until('the service of the removed file is gone', () => catalog.services.get('n1', 'new') === undefined)
  t.equal(agent.lastReload.outcome, 'applied')
  t.ok(agent.lastReload.number > number)
  await agent.deregisterService('web')
  at.write('unrelated.json', { service: { name: 'unrelated' } })
  await until('the unrelated file is applied', () => catalog.services.get('n1', 'unrelated'))
  t.equal(agent.services().has('web'), false, 'a change to another file does not restore the service')
  at.write('web.json', { service: { ...web.service, port: 81 } })
  await until('a change to its own file restores the service', () => catalog.services.get('n1', 'web')?.port === 81)
})

t.test('a setting that needs a restart is reported and logged without the secrets in its values', async t => {
  const at = agentDirs(t, { 'old.txt': 'hunter2-before', 'new.txt': 'hunter2-after' })
  const refer = (name: string): void => {
    at.write('agent.json', { pid_file: `/run/\${file:${path.join(at.conf, name)}}` })
  }
  refer('old.txt')
  const { agent, log } = await startNode(t, at, { env: {} })
  refer('new.txt')
  t.match((await agent.reload('api')).needsRestart, [{ running: '/run/<hidden>', written: '/run/<hidden>' }])
  t.notMatch(JSON.stringify(log.lines), 'hunter2')
})

t.test('an error about a file that the settings name is reported without the secrets in it', async t => {
  const at = agentDirs(t, { 'secret.txt': 'hunter2-hunter2' })
  at.write('agent.json', { pid_file: `/run/\${file:${path.join(at.conf, 'secret.txt')}}` })
  const { agent } = await startNode(t, at, {
    env: {},
    readNamedFiles: ({ pidFile }) => [{ severity: 'error', code: 'bad-value', message: `cannot read ${pidFile}` }],
  })
  t.match(JSON.stringify((await agent.reload('api')).diagnostics), 'cannot read /run/<hidden>')
})
