import path from 'node:path'
import { createSecureContext } from 'node:tls'
import t, { type Test } from 'tap'
import { catalogChecks } from '../../src/external-nodes/check-sources.js'
import { ExternalChecks } from '../../src/external-nodes/external-checks.js'
import { deregister, drafted, putCheckResults, register, type RegisterCheck } from '../../src/catalog/index.js'
import type { Clock } from '../../src/lib/async/clock.js'
import { StallClock } from '../../src/lib/async/stall-clock.js'
import { deferred } from '../../src/lib/async/deferred.js'
import { platform } from '../../src/lib/platform/index.js'
import { unrestrictedCaller } from '../../src/policy/index.js'
import { openDatacenter, type Datacenter, type Files, type TestServer } from '../declared/datacenter.js'
import { callerAllowed } from '../support/caller.js'
import { until } from '../support/until.js'
import { startWebServer, type WebServer } from '../support/web-server.js'

const urlOf = ({ port }: WebServer): string => `http://127.0.0.1:${port}/`
const http = (web: WebServer, more: object = {}) => ({ id: 'a', http: urlOf(web), interval: '1s', ...more })
const rds = (...checks: readonly object[]): Files => ({
  'conf/nodes.json': { nodes: [{ name: 'rds', address: '127.0.0.1', service: { name: 'db', checks } }] },
})
const optIn = (isOn = true): Files => ({ 'conf/esm.json': { external_nodes: { run_catalog_checks: isOn } } })

/** The external checks of a server, which follow `leader` if that is another one. */
function checksOf(t: Test, server: TestServer, leader = server) {
  const { catalog, clock: shared } = server.datacenter
  const state = { isLeader: leader === server, stalledMs: 0 }
  const clock: Clock = {
    now: () => shared.now(),
    monotonic: () => shared.monotonic() + state.stalledMs,
    after: (ms, run) => shared.after(ms, run),
  }
  const checks = new ExternalChecks(
    {
      catalog,
      clock,
      random: () => 0.5,
      log: server.log,
      isLeader: () => state.isLeader,
      stalls: new StallClock(clock),
      tls: { context: () => createSecureContext(), trustedCas: () => [], serverName: () => '' },
      definitions: () => server.declarations.checkDefinitions,
      otherLeader: () => (leader === server ? undefined : { id: leader.id, name: leader.name }),
    },
    server.settings,
  )
  if (state.isLeader) checks.start()
  t.teardown(() => checks.stop())
  const write = (files: Files): void => {
    server.write(files)
    checks.update(server.settings)
  }
  return { checks, state, write }
}

function resultOf({ catalog }: Datacenter, id = 'a'): string {
  const { status, output } = catalog.checks.get('rds', id) ?? {}
  return `${status} ${output}`
}

const runUntil = (dc: Datacenter, what: string, probe: () => boolean) =>
  until(what, async () => {
    for (let step = 0; step < 8 && !probe(); step++) await dc.clock.advance(250)
    return probe()
  })

const waitFor = (dc: Datacenter, result: RegExp, id = 'a') =>
  runUntil(dc, `${id} is ${result.source}`, () => result.test(resultOf(dc, id)))

/** Runs until `count` further results have been handled: runs of one check never overlap. */
function runs(dc: Datacenter, web: WebServer, count: number) {
  const { requests } = web
  return runUntil(dc, `${count} runs`, () => web.requests > requests + count)
}

t.test('the leader writes a status at once, and an output after check_update_interval', async t => {
  const [dc, web] = await Promise.all([openDatacenter(t), startWebServer(t)])
  const files = { ...rds(http(web, { expect: { body: 'ok' } })), 'conf/a.json': { check_update_interval: '10m' } }
  checksOf(t, await dc.start(files))
  await waitFor(dc, /^passing checked by s1: HTTP GET/)
  const { revision } = dc.catalog
  web.body = 'ok again'
  await runs(dc, web, 2)
  t.equal(dc.catalog.revision, revision)
  await dc.clock.advance(600_000)
  await waitFor(dc, /ok again/)
  web.body = 'down'
  await waitFor(dc, /^critical checked by s1/)
})

t.test('a check that is added to a healthy instance leaves it healthy until its first result', async t => {
  const [dc, web] = await Promise.all([openDatacenter(t), startWebServer(t)])
  const server = await dc.start(rds(http(web)))
  const { checks } = checksOf(t, server)
  await waitFor(dc, /^passing/)
  await checks.stop()
  server.write(rds(http(web, { id: 'b' }), { id: 'c', ttl: '1h' }))
  await waitFor(dc, /^passing $/, 'b')
  t.equal(resultOf(dc, 'c'), 'critical ', 'a TTL check has no first result to wait for')
  web.status = 500
  checksOf(t, server)
  await waitFor(dc, /^critical checked by/, 'b')
})

t.test('a new leader continues from the stored status, and needs all failures of the threshold', async t => {
  const [dc, web] = await Promise.all([openDatacenter(t), startWebServer(t)])
  const files = rds(http(web, { failures_before_critical: 4 }))
  const s1 = await dc.start(files)
  const s2 = await dc.start(files)
  const first = checksOf(t, s1)
  await waitFor(dc, /^passing/)
  await first.checks.stop()
  web.status = 500
  checksOf(t, s2)
  await runs(dc, web, 1)
  t.match(resultOf(dc), /^passing checked by s1/)
  await waitFor(dc, /^critical checked by s2/)
})

t.test('while files differ, a check goes on with the definition that the catalog has', async t => {
  const [dc, web, next] = await Promise.all([openDatacenter(t), startWebServer(t), startWebServer(t)])
  const s1 = await dc.start(rds(http(web)))
  const s2 = await dc.start(rds(http(web)))
  s1.write(rds(http(next, { interval: '1h' })))
  await dc.run(2000)
  checksOf(t, s1)
  await waitFor(dc, /^passing/)
  t.equal(next.requests, 0)
  next.status = 500
  s2.write(rds(http(next, { interval: '1h' })))
  const { revision } = dc.catalog
  await waitFor(dc, /^critical/)
  t.strictSame([next.requests, dc.catalog.revision - revision], [1, 5], 'digest, two outlines, node and result')
})

t.test('a check that the leader does not run is a problem on the servers that declare it', async t => {
  const dc = await openDatacenter(t)
  const s1 = dc.add()
  await s1.start()
  const s2 = await dc.start(rds({ id: 'a', ttl: '1h', status: 'passing' }))
  const problems = () => checksOf(t, s2, s1).checks.problems(unrestrictedCaller)
  const expected = [{ code: 'declared-unchecked', cause: /leader s1 does not run 1 declared check,/ }]
  t.match(problems(), expected, 'the leader declares no nodes')
  const leader = checksOf(t, s1)
  leader.write({ 'conf/other.json': { nodes: [{ name: 'other', address: '127.0.0.1' }] } })
  await waitFor(dc, /^passing not checked by s1: its definition is not in the config files/)
  await dc.run()
  t.match(problems(), expected)
  await t.rejects(leader.checks.reportTtl('rds', 'a', 'passing', ''), { status: 503, message: /no leader runs/ })
  leader.write({ 'conf/other.json': undefined, ...rds({ id: 'a', ttl: '1h', status: 'passing' }) })
  await dc.run()
  t.strictSame(problems(), [])
})

t.test('a node stays declared while its file cannot be loaded, and the leader reports its frozen checks', async t => {
  const dc = await openDatacenter(t)
  const server = await dc.start(rds({ id: 'a', ttl: '1h', status: 'passing' }))
  server.stop()
  server.write({ 'conf/nodes.json': '{ nodes: [' })
  server.lastGood.set(path.join(server.directory, 'conf/nodes.json'), '{ nodes: 1 }')
  await server.start()
  server.declarations.setLeader(true)
  const { checks } = checksOf(t, server)
  await dc.run(11_000)
  t.ok(dc.catalog.origins.get('node', 'rds'))
  t.match(checks.problems(unrestrictedCaller), [{ code: 'declared-unchecked' }])
})

t.test('a node that is no longer declared is a problem until it is deleted, or a client reports its check', async t => {
  const dc = await openDatacenter(t)
  const node = (name: string, check?: object) => ({ name, address: '127.0.0.1', check })
  const ttl = { id: 'a', ttl: '1m', status: 'passing' }
  const nodes = [node('rds', ttl), node('reported', ttl), node('unchecked')]
  const server = await dc.start({ 'conf/nodes.json': { nodes } })
  await dc.catalog.execute(
    register({ node: 'api', id: server.id.replace(/^./, '0'), address: '::1', checks: [{ id: 'a' }] }),
  )
  const { checks } = checksOf(t, server)
  const causes = (caller = unrestrictedCaller) => checks.problems(caller).map(({ cause }) => cause)
  t.strictSame(causes(), [])
  server.stop()
  server.write({ 'conf/nodes.json': undefined })
  await server.start()
  server.declarations.setLeader(true)
  await dc.run(11_000)
  const checkOfClient = { id: 'a', status: 'passing', output: 'up' } as const
  await dc.catalog.execute(register({ node: 'reported', skipNodeUpdate: true, checks: [checkOfClient] }))
  const effect = 'is no longer declared, so its checks do not run and their status is frozen'
  t.strictSame([causes(), causes(callerAllowed())], [[`the node "rds" ${effect}`], [`a node ${effect}`]])
  await dc.catalog.execute(deregister({ node: 'rds' }))
  t.strictSame(causes(), [])
})

t.test('servers that differ in run_catalog_checks report it', async t => {
  const dc = await openDatacenter(t)
  const s1 = await dc.start(optIn())
  const s2 = await dc.start()
  await dc.run(4000)
  t.strictSame(s1.problems(), [
    'declared-conflict external_nodes: "external_nodes" is not declared on s2, so the checks from the catalog run only while the leader is a server that enables them',
  ])
  s2.write(optIn())
  await dc.run()
  t.strictSame([s1.problems(), s2.problems()], [[], []])
})

t.test('TTL, alias and script checks run on the leader', async t => {
  const dc = await openDatacenter(t)
  const nodes = [
    {
      name: 'rds',
      address: '127.0.0.1',
      services: [
        { name: 'db', check: { id: 'a', ttl: '10s', deregister_critical_service_after: '1m' } },
        { name: 'pool', check: { id: 'alias', alias_service: 'db' } },
        { name: 'job', check: { id: 'script', args: platform.processes.shell('echo hello'), interval: '1h' } },
      ],
    },
  ]
  const { checks } = checksOf(t, await dc.start({ 'conf/a.json': { nodes, enable_local_script_checks: true } }))
  await waitFor(dc, /^passing checked by s1: hello/, 'script')
  await checks.reportTtl('RDS', 'a', 'passing', 'fine')
  t.equal(resultOf(dc), 'passing checked by s1: fine')
  await dc.run(1000)
  t.match(resultOf(dc, 'alias'), /^passing/)
  await dc.run(10_000)
  t.match([resultOf(dc), resultOf(dc, 'alias')], [/^critical checked by s1: TTL expired.*: fine$/, /^critical/])
  const { created } = dc.catalog.services.get('rds', 'db') ?? {}
  await dc.clock.advance(180_000)
  t.equal(dc.catalog.services.get('rds', 'db')?.created, created, 'a declared service is never deregistered')
})

for (const trouble of ['deposed', 'cut off', 'slow', 'stalled'] as const)
  t.test(`a leader that is ${trouble} does not turn a check critical`, async t => {
    let barrier = (): Promise<unknown> => Promise.resolve()
    const dc = await openDatacenter(t)
    const { checks, state } = checksOf(t, await dc.start(rds({ id: 'a', ttl: '10s' })))
    await checks.reportTtl('rds', 'a', 'passing', '')
    dc.catalog.barrier = async () => void (await barrier())
    await dc.clock.advance(9000)
    const quorum = deferred()
    if (trouble === 'deposed') state.isLeader = false
    if (trouble === 'cut off') barrier = () => Promise.reject(new Error('no leader'))
    if (trouble === 'slow') barrier = () => quorum.promise
    if (trouble === 'stalled') state.stalledMs = 3000
    await dc.run(4000)
    barrier = () => Promise.resolve()
    quorum.resolve()
    await dc.run(3000)
    t.equal(resultOf(dc), 'passing checked by s1')
    state.isLeader = true
    await waitFor(dc, /^critical/)
  })

const registration = (checks: readonly RegisterCheck[], meta: Record<string, string> = { 'external-node': 'true' }) =>
  register({ node: 'rds', address: '127.0.0.1', meta, service: { name: 'db' }, checks })

t.test('the setting runs definitions from the catalog, survives a registration, and deregisters', async t => {
  const [dc, web] = await Promise.all([openDatacenter(t), startWebServer(t)])
  const definition = { HTTP: urlOf(web), Interval: '1ms', DeregisterCriticalServiceAfter: '30s' }
  const terraform = registration([{ id: 'a', serviceId: 'db', definition }])
  await dc.catalog.execute(terraform)
  const { write } = checksOf(t, await dc.start())
  await dc.run(2000)
  t.equal(web.requests, 0)
  write(optIn())
  await waitFor(dc, /^passing checked by s1/)
  const started = dc.clock.now()
  const before = web.requests
  await runs(dc, web, 3)
  t.ok(dc.clock.now() - started >= (web.requests - before - 2) * 1000, 'the interval is at least a second')
  await dc.catalog.execute(terraform)
  await dc.run()
  t.match(dc.catalog.checks.get('rds', 'a'), { status: 'passing', definition })
  web.status = 500
  await waitFor(dc, /^critical/)
  await dc.clock.advance(45_000)
  t.ok(dc.catalog.services.get('rds', 'db'), '30s is raised to a minute')
  await dc.clock.advance(60_000)
  await dc.run()
  t.strictSame([dc.catalog.services.ofNode('rds'), dc.catalog.checks.ofNode('rds')], [[], []])
})

t.test('large definitions from the catalog are updated in transactions that fit', async t => {
  const dc = await openDatacenter(t, store => {
    const commit = store.commit.bind(store)
    store.commit = txn =>
      txn.then.reduce((sum, write) => sum + (write.kind === 'put' ? write.value.length : 0), 0) > 1.5 * 2 ** 20
        ? Promise.reject(new Error('too large'))
        : commit(txn)
    return store
  })
  for (const id of 'abcde')
    await dc.catalog.execute(registration([{ id, definition: { UDP: '127.0.0.1:1', Body: 'x'.repeat(400_000) } }]))
  checksOf(t, await dc.start(optIn()))
  await dc.run(2000)
  t.match(resultOf(dc, 'e'), /not checked by/)
})

t.test('a result that arrives right after a stall is discarded, even before the stall is noticed', async t => {
  const dc = await openDatacenter(t)
  const { checks, state } = checksOf(t, await dc.start(rds({ id: 'a', ttl: '10100ms' })))
  await checks.reportTtl('rds', 'a', 'passing', '')
  await dc.clock.advance(10_050)
  state.stalledMs = 3000
  await dc.run(3000)
  t.equal(resultOf(dc), 'passing checked by s1')
})

t.test('a definition from the catalog that cannot run reports why, and retains its status', async t => {
  const dc = await openDatacenter(t)
  const cases = [
    [{ ScriptArgs: ['true'] }, /^passing not checked by s1: only HTTP, TCP and gRPC .* found script/],
    [{ ScriptArgs: ['true'], DockerContainerID: 'c' }, /^passing not checked by s1: .* found docker/],
    [{ OSService: 'sshd' }, /^passing not checked by s1: .* found os_service/],
    [{ TCP: '127.0.0.1:1', Interval: '-1s' }, /^passing not checked by s1: Invalid check: Interval must be > 0/],
    [{ TTL: '1s' }, /^passing own$/],
    [{}, /^passing own$/],
  ] as const
  await dc.catalog.execute(
    registration(cases.map(([definition], i) => ({ id: `c${i}`, status: 'passing', output: 'own', definition }))),
  )
  checksOf(t, await dc.start({ ...optIn(), 'conf/a.json': { enable_local_script_checks: true } }))
  await dc.run(2000)
  for (const [i, [, expected]] of cases.entries()) t.match(resultOf(dc, `c${i}`), expected)
})

t.test('only unchanged checks of external nodes are run and written, up to a limit', async t => {
  const dc = await openDatacenter(t)
  const { catalog } = dc
  const { settings } = await dc.start(optIn())
  const source = catalogChecks(catalog, () => settings)
  const check = { id: 'a', serviceId: 'db', definition: { TCP: '127.0.0.1:1' } }
  const mirror = drafted(draft => {
    const node = draft.nodeNamed('rds')
    if (node !== undefined) draft.putNode({ ...node, origin: 'http://127.0.0.1:8500' })
  })
  for (const [change, remaining] of [
    [registration([{ ...check, definition: { TCP: '127.0.0.1:2' } }]), 1],
    [deregister({ node: 'rds', serviceId: 'db' }), 0],
    [registration([check], {}), 0],
    [mirror, 0],
  ] as const) {
    await catalog.execute(registration([check]))
    const late = source.list().map(one => ({ ...one, status: 'passing', output: 'late' }))
    t.match(late[0]?.define(), { kind: { type: 'tcp', interval: 30_000 } })
    await catalog.execute<unknown>(change)
    await catalog.execute(putCheckResults(late, 0))
    t.strictSame([source.list().length, resultOf(dc).includes('late')], [remaining, false])
  }
  const meta = { 'external-node': 'true' }
  await catalog.execute(register({ node: 's1', address: '127.0.0.1', meta, checks: [{ ...check, serviceId: '' }] }))
  t.strictSame(source.list(), [], 'not on a member')
  const many = Array.from({ length: 2000 }, (_, i) => ({ id: `c${i}`, definition: check.definition }))
  await catalog.execute(register({ node: 'z', address: '127.0.0.1', meta, checks: many }))
  await catalog.execute(register({ node: 'new', address: '127.0.0.1', meta, checks: many.slice(0, 1) }))
  t.strictSame(
    source.list().flatMap(({ node, define }) => (typeof define() === 'string' ? [node, define()] : [])),
    ['new', 'the catalog has more than 2000 checks to run'],
  )
})
