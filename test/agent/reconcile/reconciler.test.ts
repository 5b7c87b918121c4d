import t from 'tap'
import { apiOrigin } from '../../../src/agent/sources/api/kind.js'
import { retainedCheckProblems } from '../../../src/app/problems/check-problems.js'
import { serviceFromApi } from '../../../src/config/index.js'
import { settingsWith } from '../../http/support/settings.js'
import { callerAllowed } from '../../support/caller.js'
import { until } from '../../support/until.js'
import { check, service } from '../definitions.js'
import { agentDirs, startNode } from '../node.js'
import { declarationsOf, startReconciler } from './reconciling.js'

const web = service('web', { checks: [check('alive')] })
const probe = check('probe', { serviceId: 'web' })
const both = ['alive critical', 'probe critical']

t.test('a service returns with the checks of other files, whichever way it left and came back', async t => {
  const { declare, registrations, local, checksOf } = startReconciler([web, probe])
  declare(probe)
  t.equal(local.checks().size, 0)
  declare(web, probe)
  t.strictSame(checksOf('web'), both, 'after its file was restored')
  await registrations.removeService('web')
  declare({ ...web, port: 81 }, probe)
  t.strictSame(checksOf('web'), both, 'after a deregistration and an edit')
  await registrations.removeService('web')
  await registrations.registerService({ definition: service('web'), replaceExistingChecks: true })
  t.strictSame(checksOf('web'), both, 'after a deregistration and a registration')
})

t.test('no service loses a check because another service takes its ID', async t => {
  const { declare, registrations, reconciler, local, checksOf } = startReconciler([])
  const app = { definition: service('app', { checks: [check('alive')] }), replaceExistingChecks: false }
  const checks = () => [...checksOf('app'), ...checksOf('web')]
  await registrations.registerService(app)
  local.setStatus('alive', 'passing', '')
  declare(web)
  t.strictSame(checks(), ['alive@app passing', 'alive critical'], 'a file takes the ID')
  await registrations.registerService(app)
  t.strictSame(checks(), ['alive passing', 'alive@web critical'], 'a client takes the ID')
  reconciler.reconcile(() => true)
  await registrations.removeCheck('alive@app')
  t.strictSame(checks(), ['alive critical'], 'a client can remove the renamed check')
})

t.test('a repair corrects the local state with a warning, and ends no override', async t => {
  const { reconciler, registrations, local, log, checksOf } = startReconciler([web, probe, service('db')])
  await registrations.removeService('db')
  reconciler.repair()
  t.strictSame(log.messages('warn'), [])
  local.removeCheck('probe')
  local.putService(service('stray'), apiOrigin)
  reconciler.repair()
  t.strictSame([[...local.services().keys()], checksOf('web')], [['web'], both])
  t.match(log.lines, [{ level: 'warn', message: /^repaired/, fields: { entries: 'service stray, check probe' } }])
})

t.test('a repair finds no difference in maintenance mode, or in a check that has lost its ID', async t => {
  const { reconciler, registrations, log } = startReconciler([web, service('db')])
  await registrations.setMaintenance(undefined, true, '')
  await registrations.setMaintenance('web', true, '')
  await registrations.registerCheck(check('alive', { serviceId: 'db' }))
  reconciler.repair()
  t.strictSame(log.messages('warn'), [])
})

t.test('a change from a file names that file as its cause', async t => {
  const { declare, local } = startReconciler([service('old')])
  const causes = new Set<string | undefined>()
  local.subscribe(() => causes.add(local.cause?.reason))
  declare(service('new'))
  t.strictSame([...causes], ['from new.json:1', 'no longer declared in old.json:1'])
})

t.test('a reload reports a service as changed if it is new, or gains or loses a check', async t => {
  const { reconciler, applied } = startReconciler([])
  const { services, checks } = declarationsOf([
    service('a'),
    service('b'),
    service('c'),
    check('x', { serviceId: 'a' }),
  ])
  reconciler.reconcileFiles({ services, checks })
  applied.length = 0
  const edit = declarationsOf([service('d'), check('x', { serviceId: 'b' })])
  reconciler.reconcileFiles({ services: new Map([...services, ...edit.services]), checks: edit.checks })
  t.strictSame([...new Set(applied)].sort(), ['a', 'b', 'd'])
})

t.test('a comparison of only the affected services applies the edit of a separate check', async t => {
  const { reconciler, local } = startReconciler([web, probe])
  const { services } = reconciler.files.declarations
  const { checks } = declarationsOf([{ ...probe, notes: 'edited' }])
  reconciler.reconcileFiles({ services, checks }, () => false, 'affected')
  t.equal(local.checks().get('probe')?.notes, 'edited')
})

t.test('a relative check runs against the current port of its service', async t => {
  const define = (Port: number) =>
    serviceFromApi({ Name: 'web', Port, Check: { HTTP: '/health', Interval: '1s' } }, settingsWith(), '')
  const { declare, local } = startReconciler([define(80)])
  declare(define(81))
  t.match(local.checks().get('service:web')?.definition?.kind, { url: 'http://192.0.2.1:81/health' })
})

t.test('a full sync repairs the local state, and reads no edit without auto_reload_config', async t => {
  const dirs = agentDirs(t, { 'web.json': { service: { name: 'web', port: 80 } } })
  const { agent, log } = await startNode(t, dirs)
  dirs.write('web.json', { service: { name: 'web', port: 81 } })
  const services = agent.services()
  if (services instanceof Map) services.delete('web')
  agent.tokensChanged()
  await until('the repair is logged', () => log.messages('warn').join().includes('repaired'))
  t.equal(agent.services().get('web')?.definition.port, 80)
})

t.test('a check whose file was rejected for an unknown service starts together with that service', async t => {
  const dirs = agentDirs(t, { 'agent.json': {} })
  const { agent } = await startNode(t, dirs)
  dirs.write('probe.json', { check: { name: 'probe', ttl: '1h', service_id: 'app' } })
  t.equal((await agent.reload('api')).outcome, 'partly')
  const registered = agent.registerService({ definition: service('app'), replaceExistingChecks: false })
  t.strictSame([agent.checks().has('probe'), agent.lastReload.outcome], [true, 'applied'])
  await registered
  await agent.deregisterService('app')
  t.match(agent.lastReload.diagnostics, [{ code: 'unknown-service', severity: 'error' }])
})

t.test('a reload reports no removal of a service that a client has registered', async t => {
  const dirs = agentDirs(t, {
    'agent.json': { reject_api_overrides: false },
    'web.json': { service: { name: 'web', check: { ttl: '1h' } } },
  })
  const { agent } = await startNode(t, dirs)
  await agent.registerService({ definition: service('web'), replaceExistingChecks: false })
  dirs.write('web.json', undefined)
  t.strictSame([(await agent.plan()).changes, (await agent.reload('api')).changes], [[], []])
  t.strictSame([...agent.checks().keys()], ['service:web'])
  const problems = retainedCheckProblems(agent)
  t.match(problems(callerAllowed('service:read:web')), [{ code: 'check-retained', cause: /web\.json:1/ }])
  t.strictSame(problems(callerAllowed()), [])
})

t.test('a new ID of a service waits for the check in another file, also across a restart', async t => {
  const probeOf = (id: string) => ({ check: { name: 'probe', ttl: '1h', service_id: id } })
  const dirs = agentDirs(t, { 'web.json': { service: { name: 'web' } }, 'probe.json': probeOf('web') })
  const first = await startNode(t, dirs)
  dirs.write('web.json', { service: { name: 'web', id: 'web-1' } })
  t.match((await first.agent.reload('api')).diagnostics, [{ severity: 'error', hint: /"service_id" .* to "web-1"/ }])
  await first.stop()
  const { agent } = await startNode(t, dirs)
  const running = () => [...agent.services().keys(), agent.checks().get('probe')?.serviceId]
  t.strictSame(running(), ['web', 'web'])
  dirs.write('probe.json', probeOf('web-1'))
  t.strictSame([(await agent.reload('api')).outcome, running()], ['applied', ['web-1', 'web-1']])
})
