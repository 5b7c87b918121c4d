import t from 'tap'
import { apiOrigin } from '../../../src/agent/sources/api/kind.js'
import { retainedCheckProblems } from '../../../src/app/problems/check-problems.js'
import { callerAllowed } from '../../support/caller.js'
import { until } from '../../support/until.js'
import { check, service } from '../definitions.js'
import { agentDirs, startNode } from '../node.js'
import { startReconciler } from './reconciling.js'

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
  const dirs = agentDirs(t, { 'web.json': { service: { name: 'web', check: { ttl: '1h' } } } })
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
