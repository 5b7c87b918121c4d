import t, { type Test } from 'tap'
import { readContainer, type Container } from '../../../../src/agent/sources/docker/container.js'
import { restoreHealth } from '../../../../src/agent/sources/docker/health.js'
import { ContainerWatcher } from '../../../../src/agent/sources/docker/watcher.js'
import { originText } from '../../../../src/agent/index.js'
import { nodeContents } from '../../../../src/catalog/index.js'
import { FakeClock } from '../../../support/fake-clock.js'
import fc from '../../../support/fast-check.js'
import { propertyRuns } from '../../../support/property-runs.js'
import { RecordingLog } from '../../../support/recording-log.js'
import {
  inspectResponse,
  startEngine,
  type ScriptedContainerSpec,
  type ScriptedEngine,
} from '../../../support/scripted-engine.js'
import { until } from '../../../support/until.js'
import { service } from '../../definitions.js'
import { agentDirs, startNode } from '../../node.js'

const web = (
  port: number,
  labels: Record<string, string> = {},
  spec: ScriptedContainerSpec = {},
): ScriptedContainerSpec => ({
  labels: { 'muster.name': 'web', ...labels },
  ports: { '80/tcp': [port] },
  ...spec,
})

const config = ({ host }: ScriptedEngine, more = {}) => ({ sources: { docker: { host, ...more } } })

type Node = Awaited<ReturnType<typeof startNode>>

/** The catalog's services as `ID PORT`, with `critical` if a check is. */
function listed({ catalog }: Node): readonly string[] {
  const { services, checks } = nodeContents(catalog, 'n1', undefined)
  const isCritical = (id: string) => checks.some(check => check.serviceId === id && check.status === 'critical')
  return services
    .filter(({ id }) => id !== 'consul')
    .map(({ id, port }) => `${id} ${port}${isCritical(id) ? ' critical' : ''}`)
    .sort()
}

async function becomes(t: Test, node: Node, wanted: readonly string[], message = wanted.join()): Promise<void> {
  await until('the catalog matches', () => listed(node).join() === wanted.join(), 20_000).catch(() => undefined)
  t.strictSame(listed(node), wanted, message)
}

const steps = [
  'start',
  'start',
  'exit',
  'remove',
  'pause',
  'health',
  'rename',
  'hup',
  'stop',
  'lose',
  'restart',
] as const

/** Applies one step to the engine. `stopping` holds the containers whose stop signal was reported to the agent. */
async function act(engine: ScriptedEngine, stopping: Set<string>, [step, id, port]: readonly [string, string, number]) {
  const known = engine.containers.get(id)
  if (step === 'lose') engine.dropsEvents = true
  else if (step === 'restart') {
    // A restart may lose the event of a stop signal, which the agent cannot recover, so those containers exit first.
    for (const one of stopping) engine.exit(one)
    stopping.clear()
    await engine.close()
    engine.dropsEvents = false
    await engine.listen()
  } else if (step === 'start' || step === 'exit' || step === 'remove') {
    stopping.delete(id)
    engine.exit(id, { remove: step === 'remove' })
    if (step === 'start') engine.start(id, web(port, {}, port % 2 === 0 ? { health: 'starting' } : {}))
  } else if (known?.isRunning !== true) return
  else if (step === 'pause') engine.change(id, 'pause', { paused: known.spec.paused !== true })
  else if (step === 'health') engine.change(id, 'health_status', { health: port % 3 === 0 ? 'unhealthy' : 'healthy' })
  else if (step === 'rename') engine.change(id, 'rename', { name: `${id}-${port}` })
  else if (step === 'hup') engine.kill(id, 1)
  else if (!engine.dropsEvents) {
    engine.kill(id, 15)
    stopping.add(id)
  }
}

for (const dialect of ['1.41', '1.52', '1.56', 'podman'] as const)
  t.test(`the catalog tracks containers despite lost events and engine restarts (Docker API: ${dialect})`, async t => {
    const engine = await startEngine(t, dialect)
    const node = await startNode(t, agentDirs(t, { 'agent.json': config(engine) }), { dev: true })
    const stopping = new Set<string>()
    const step = fc.tuple(fc.constantFrom(...steps), fc.constantFrom('a', 'b', 'c'), fc.integer({ min: 1, max: 999 }))
    const property = fc.asyncProperty(
      fc.array(fc.tuple(step, fc.boolean()), { minLength: 8, maxLength: 20 }),
      async list => {
        for (const [one, yields] of list) {
          // A signal is sent only while the agent is subscribed.
          if (one[0] === 'stop') await until('the agent has subscribed', () => engine.subscribers > 0)
          await act(engine, stopping, one)
          if (yields) await new Promise(setImmediate)
        }
        if (engine.dropsEvents) await act(engine, stopping, ['restart', '', 0])
        const wanted = [...engine.containers].flatMap(([id, { name, spec, isRunning }]) => {
          const isCritical = stopping.has(id) || spec.paused === true || (spec.health ?? 'healthy') !== 'healthy'
          return isRunning ? `web:${name} ${spec.ports?.['80/tcp']?.[0]}${isCritical ? ' critical' : ''}` : []
        })
        await until(`the catalog has ${wanted.join()}`, () => listed(node).join() === wanted.sort().join(), 20_000)
      },
    )
    await t.resolves(fc.assert(property, { numRuns: propertyRuns(8), endOnFailure: true }))
  })

t.test("a container's service turns critical on the stop signal, even if docker inspect hangs", async t => {
  const engine = await startEngine(t)
  engine.start('a', web(1, {}, { stopSignal: 'SIGQUIT' }))
  engine.start('b', web(2))
  engine.start('c', web(3))
  const node = await startNode(t, agentDirs(t, { 'agent.json': config(engine) }))
  t.strictSame(listed(node), ['web:a 1', 'web:b 2', 'web:c 3'], 'containers are part of the first sync')
  engine.inspectFailures.set('b', 'hang')
  engine.kill('a', 15)
  engine.kill('c', 1)
  engine.kill('b', 15)
  await becomes(t, node, ['web:a 1', 'web:b 2 critical', 'web:c 3'])
  engine.kill('a', 3)
  engine.kill('c', 9)
  await becomes(t, node, ['web:a 1 critical', 'web:b 2 critical', 'web:c 3 critical'])
  t.match(node.agent.checks().get('container:web:a'), { type: 'container', output: 'The container is stopping' })
})

t.test("a crashed container's service turns critical immediately, even if docker inspect hangs", async t => {
  const engine = await startEngine(t)
  engine.start('a', web(1))
  engine.start('b', web(2))
  const node = await startNode(t, agentDirs(t, { 'agent.json': config(engine) }))
  engine.inspectFailures.set('a', 'hang')
  engine.exit('a')
  await becomes(t, node, ['web:a 1 critical', 'web:b 2'])
  // An inspection overrules the event, which may be about an earlier run.
  engine.emit('b', 'died')
  engine.change('b', 'rename', { name: 'c' })
  await becomes(t, node, ['web:a 1 critical', 'web:c 2'])
})

t.test('polling Docker catches up on lost events and failed inspections, and skips unchanged containers', async t => {
  const engine = await startEngine(t)
  for (const id of ['same', 'sick', 'gone', 'deaf']) engine.start(id, web(1, {}, { health: 'healthy' }))
  const clock = new FakeClock()
  const containers = new Map<string, Container>()
  const watcher = new ContainerWatcher({
    host: engine.host,
    containers,
    clock,
    log: new RecordingLog(),
    onChange: () => undefined,
  })
  t.teardown(() => watcher.close())
  await watcher.loaded
  const isStopping = () => [...containers.values()].some(one => watcher.isStopping(one))
  engine.kill('deaf', 15)
  engine.emit('same', 'exec_start: true')
  engine.inspectFailures.set('new', 'fail')
  engine.start('new', web(2))
  await until('the inspection has failed', () => watcher.errors.has('new') && isStopping())
  engine.inspectFailures.clear()
  engine.dropsEvents = true
  engine.exit('gone')
  engine.change('sick', 'health_status', { health: 'unhealthy' })
  const states = () =>
    [...containers]
      .map(([id, { health }]) => `${id} ${health?.status ?? ''}`)
      .sort()
      .join()
  await clock.advance(15_000)
  await until('the container states are up to date', () => states() === 'deaf healthy,new ,same healthy,sick unhealthy')
  t.equal(watcher.errors.size, 0)
  t.equal(engine.requests.filter(url => url.includes('/same/')).length, 1)
  await clock.advance(300_000)
  await until('a container that ignores its stop signal no longer counts as stopping', async () => {
    await clock.advance(1000)
    return !isStopping()
  })
})

t.test("a restarted container no longer counts as stopping, even if Docker's start event was lost", async t => {
  const engine = await startEngine(t)
  engine.start('a', web(1))
  const clock = new FakeClock()
  const containers = new Map<string, Container>()
  const deps = { host: engine.host, containers, clock, log: new RecordingLog(), onChange: () => undefined }
  const watcher = new ContainerWatcher(deps)
  t.teardown(() => watcher.close())
  await watcher.loaded
  const { startedAt } = containers.get('a')!
  engine.kill('a', 15)
  await until('the container is stopping', () => watcher.isStopping(containers.get('a')!))
  engine.dropsEvents = true
  engine.exit('a')
  engine.start('a', web(1))
  watcher.refresh()
  await until('the restart is known', () => containers.get('a')!.startedAt > startedAt)
  t.notOk(watcher.isStopping(containers.get('a')!))
})

t.test('a stopping container stays marked as stopping while the Docker engine is unreachable', async t => {
  const engine = await startEngine(t)
  engine.start('a', web(1))
  const clock = new FakeClock()
  const containers = new Map<string, Container>()
  const deps = { host: engine.host, containers, clock, log: new RecordingLog(), onChange: () => undefined }
  const watcher = new ContainerWatcher(deps)
  t.teardown(() => watcher.close())
  await watcher.loaded
  const isStopping = (one = watcher) => [...containers.values()].some(container => one.isStopping(container))
  engine.kill('a', 15)
  await until('the container is stopping', () => isStopping())
  await engine.close()
  await until('the failure is known', () => watcher.failure)
  await clock.advance(400_000)
  t.ok(isStopping())
  const next = new ContainerWatcher({ ...deps, host: `${engine.host}.moved` }, watcher)
  t.teardown(() => next.close())
  t.ok(isStopping(next), 'also after a reload changes the Docker host')
})

t.test('if a Docker restart resets health to "starting", it is derived from past HEALTHCHECK runs', async t => {
  const read = (spec: ScriptedContainerSpec) => readContainer('a', inspectResponse('a', { startedAt: 1000, ...spec }))
  const runs = (...codes: number[]) => codes.map((code, i) => [2000 + i, code] as const)
  const cases: readonly (readonly [string, ScriptedContainerSpec['probes'], string, ScriptedContainerSpec?])[] = [
    ['its last run passed', runs(1, 0), 'healthy'],
    ['fewer failures than retries', runs(0, 1, 1), 'healthy'],
    ['as many failures as retries', runs(0, 1, 1, 1), 'unhealthy'],
    ['it has never passed', runs(1, 1, 1), 'starting'],
    ['the log is of its previous start', [[500, 0]], 'starting'],
    ['the engine has lost the log', [], 'healthy', { health: 'healthy', probes: runs(0) }],
    ['the log is lost and one run failed', [[3000, 1]], 'healthy', { health: 'healthy', probes: runs(0) }],
    ['the engine has an older log', runs(0), 'unhealthy', { health: 'unhealthy', probes: runs(0, 1, 1, 1) }],
    ['the container has restarted too', [], 'starting', { health: 'healthy', startedAt: 400 }],
  ]
  for (const [name, probes = [], wanted, before] of cases) {
    const found = read({ health: 'starting', probes })
    t.equal(found && restoreHealth(found, before && read(before)).health?.status, wanted, name)
  }
})

t.test('a Docker restart with live-restore leaves a healthy container passing', async t => {
  const engine = await startEngine(t)
  engine.start('a', web(1, {}, { health: 'healthy' }))
  const node = await startNode(t, agentDirs(t, { 'agent.json': config(engine) }))
  await engine.close()
  engine.change('a', 'rename', { health: 'starting', name: 'b' })
  await engine.listen()
  await becomes(t, node, ['web:b 1'])
})

for (const dialect of ['1.52', 'podman'] as const)
  t.test(`a container's address is updated when it joins a network (Docker API: ${dialect})`, async t => {
    const engine = await startEngine(t, dialect)
    engine.start('a', web(1))
    const containers = new Map<string, Container>()
    const deps = { containers, clock: new FakeClock(), log: new RecordingLog(), onChange: () => undefined }
    const watcher = new ContainerWatcher({ host: engine.host, ...deps })
    t.teardown(() => watcher.close())
    await watcher.loaded
    engine.change('a', 'connect', { networks: { back: ['10.1.0.2'] } })
    await t.resolves(until('the address is known', () => containers.get('a')?.attachments[0]?.ipv4 === '10.1.0.2'))
  })

t.test('container services stay registered while Docker is unreachable, but are never persisted', async t => {
  const engine = await startEngine(t)
  engine.start('a', web(1, { 'muster.check.ttl': '1h' }))
  engine.start('b', web(2))
  const where = agentDirs(t, { 'agent.json': config(engine) })
  const first = await startNode(t, where)
  await first.agent.reportTtl('service:web:a', 'passing', '')
  await first.agent.setMaintenance('web:b', true, '')
  await first.stop()
  const node = await startNode(t, where, { catalog: first.catalog })
  t.strictSame(listed(node), ['web:a 1', 'web:b 2 critical'], 'a restart retains check results and maintenance')
  t.equal(node.metrics.now('sources.docker.up'), 1)
  await engine.close()
  await until('the failure is known', () => node.agent.sources()[0]?.failure?.reason.includes('no such file'))
  t.strictSame([node.metrics.now('sources.docker.up'), node.metrics.now('sources.docker.services')], [0, 2])
  t.strictSame(listed(node), ['web:a 1', 'web:b 2 critical'])
  await node.stop()
  const last = await startNode(t, where, { catalog: first.catalog })
  t.strictSame(listed(last), [])
  await engine.listen()
  await becomes(t, last, ['web:a 1 critical', 'web:b 2 critical'], 'maintenance mode returns with the engine')
  t.equal(last.agent.sources()[0]?.failure, undefined)
})

t.test('the maintenance mode of a container service lasts as long as the container exists', async t => {
  const engine = await startEngine(t)
  const ids = ['a', 'b', 'c']
  for (const id of ids) engine.start(id, web(1))
  const where = agentDirs(t, { 'agent.json': config(engine) })
  const first = await startNode(t, where)
  for (const id of ids) await first.agent.setMaintenance(`web:${id}`, true, 'upgrade')
  const marker = ({ agent }: Node) => agent.checks().get('_service_maintenance:web:a')
  const since = marker(first)?.since
  for (const id of ids) engine.exit(id)
  await becomes(t, first, [])
  engine.start('a', web(2))
  await becomes(t, first, ['web:a 2 critical'], 'across a restart of the container')
  t.match(marker(first), { notes: 'upgrade', since })
  engine.exit('b', { remove: true })
  await until(
    'the removal is known',
    () => first.log.messages('info').join().includes('its container was removed'),
    20_000,
  )
  await first.agent.setMaintenance('web:a', false, '')
  engine.exit('a')
  await becomes(t, first, [])
  await first.stop()
  const node = await startNode(t, where, { catalog: first.catalog })
  for (const id of ids) engine.start(id, web(3))
  await becomes(t, node, ['web:a 3', 'web:b 3', 'web:c 3 critical'], 'across an agent restart, unless disabled')
  engine.exit('c')
  await becomes(t, node, ['web:a 3', 'web:b 3'])
  engine.start('other', web(4, { 'muster.id': 'web:c' }))
  await becomes(t, node, ['web:a 3', 'web:b 3', 'web:c 4'], 'another container does not inherit it')
})

t.test('a container cannot take a service or check ID that is reserved or already in use', async t => {
  const engine = await startEngine(t)
  const files = { 'db.json': { service: { name: 'db', port: 1 }, check: { id: 'disk', name: 'disk', ttl: '1h' } } }
  const where = agentDirs(t, { ...files, 'agent.json': config(engine) })
  const node = await startNode(t, where)
  await node.agent.registerService({ definition: service('api', { port: 2 }), replaceExistingChecks: false })
  for (const id of ['db', 'api', 'consul']) engine.start(id, web(9, { 'muster.id': id }))
  for (const id of ['disk', 'serfHealth']) engine.start(id, web(9, { 'muster.check.id': id, 'muster.check.ttl': '1h' }))
  engine.start('bad', { labels: { 'muster.service': '{' } })
  engine.start('old', web(3, { 'muster.id': 'one' }))
  engine.start('new', web(4, { 'muster.id': 'one' }))
  await until('all errors are reported', () => node.metrics.now('sources.docker.errors') === 7)
  await becomes(t, node, ['api 2', 'db 1', 'one 3'])
  const messages = node.agent.sources()[0]?.diagnostics.map(({ at, message }) => `${at?.file}: ${message}`)
  t.match(
    messages?.join('\n'),
    /docker:db: the service id "db" belongs to .*db\.json:1\n[^]*docker:new: .* belongs to docker:old/,
  )
  engine.kill('old', 15)
  await node.agent.deregisterService('api')
  where.write('db.json', undefined)
  await node.agent.reload('api')
  await becomes(t, node, ['api 9', 'db 9', 'one 4', 'web:disk 9 critical'], 'containers get the freed IDs')
  t.strictSame([...node.agent.services().values()].map(({ origin }) => originText(origin)).sort(), [
    'docker:api',
    'docker:db',
    'docker:disk',
    'docker:new',
  ])
  where.write('db.json', files['db.json'])
  await node.agent.reload('api')
  await becomes(t, node, ['api 9', 'db 1', 'one 4'], 'a config file takes its ID back')
  t.equal(node.agent.checks().get('disk')?.serviceId, '')
})

t.test("an API client that moves a container's service to another port does not inherit its checks", async t => {
  const engine = await startEngine(t)
  engine.start('a', web(1, { 'muster.check.ttl': '1h' }, { health: 'starting' }))
  const node = await startNode(t, agentDirs(t, { 'agent.json': config(engine) }))
  await node.agent.registerService({ definition: service('web:a', { port: 2 }), replaceExistingChecks: false })
  engine.exit('a')
  await becomes(t, node, ['web:a 2'])
})

t.test("a client's registration of a container's own instance is critical while the container is stopped", async t => {
  const engine = await startEngine(t)
  engine.start('a', web(1, {}, { health: 'healthy' }))
  const node = await startNode(t, agentDirs(t, { 'agent.json': config(engine) }))
  await node.agent.registerService({ definition: service('web:a', { port: 1 }), replaceExistingChecks: false })
  engine.exit('a')
  await until('the check is retained', () => node.agent.checks().get('container:web:a')?.origin.inheritedFrom, 20_000)
  await becomes(t, node, ['web:a 1 critical'])
  engine.start('a', web(2, {}, { health: 'healthy' }))
  await becomes(t, node, ['web:a 2'])
})

t.test('a stopping container does not overwrite a service that the API registered under the same ID', async t => {
  const engine = await startEngine(t)
  engine.start('a', web(1))
  engine.start('b', web(3))
  const node = await startNode(t, agentDirs(t, { 'agent.json': config(engine) }))
  await node.agent.registerService({ definition: service('web:a', { port: 2 }), replaceExistingChecks: false })
  engine.kill('a', 15)
  engine.kill('b', 15)
  await becomes(t, node, ['web:a 2', 'web:b 3 critical'])
})

t.test('a reload enables, reconfigures and disables the registration of Docker containers', async t => {
  const engine = await startEngine(t)
  const other = await startEngine(t, 'podman')
  engine.start('a', web(1))
  engine.start('plain', { image: 'cache:7', ports: { '6379/tcp': [2] } })
  other.start('b', web(3))
  other.start('side', { mode: 'container:b', labels: { 'muster.name': 'side', 'muster.port': '80' } })
  other.start('far', { mode: 'container:side', labels: { 'muster.name': 'far' }, ports: { '80/tcp': [] } })
  const where = agentDirs(t)
  const node = await startNode(t, where)
  const reload = async (content: object, wanted: readonly string[]): Promise<void> => {
    where.write('agent.json', content)
    t.strictSame((await node.agent.reload('api')).needsRestart, [])
    await becomes(t, node, wanted)
  }
  t.strictSame([node.agent.sources(), node.metrics.now('sources.docker.up')], [[], NaN])
  await reload(config(engine), ['web:a 1'])
  await node.agent.deregisterService('web:a')
  await reload(config(engine, { register_all: true }), ['n1:plain:6379 2', 'web:a 1'])
  await reload(config(other), ['far:far 3', 'side:side 3', 'web:b 3'])
  await reload(config(other, { enabled: false }), [])
  await until('the agent has disconnected', () => engine.subscribers + other.subscribers === 0)
})
