import t from 'tap'
import type { ServiceDefinition } from '../../../src/config/index.js'
import { check, service } from '../definitions.js'
import { startReconciler } from './reconciling.js'

const web = service('web', { checks: [check('alive')] })
const app = service('app', { checks: [check('alive')] })
const registration = (definition: ServiceDefinition) => ({ definition, replaceExistingChecks: false })

/** The checks that run, as `SERVICE/ID`. */
const running = ({ local }: ReturnType<typeof startReconciler>): readonly string[] =>
  [...local.checks().values()].map(({ serviceId, id }) => `${serviceId}/${id}`).sort()

void t.test("a client's check replaces a declared check of the same service, or of the node", async t => {
  const agent = startReconciler([web, check('disk')])
  await agent.registrations.registerCheck(check('alive', { serviceId: 'web' }))
  await agent.registrations.registerCheck(check('disk', { serviceId: 'web' }))
  t.strictSame(running(agent), ['web/alive', 'web/disk'])
})

void t.test('a check that loses its ID gets an ID that no file and no client uses', async t => {
  const agent = startReconciler([web, check('alive@web')])
  await agent.registrations.registerCheck(check('alive@web@'))
  await agent.registrations.registerService(registration(app))
  t.strictSame(running(agent), ['/alive@web', '/alive@web@', 'app/alive', 'web/alive@web@@'])
})

void t.test('a declared check gets its ID back when the service that took it is gone', async t => {
  const agent = startReconciler([web, service('db')])
  await agent.registrations.registerCheck(check('alive', { serviceId: 'db' }))
  agent.declare(web)
  t.strictSame(running(agent), ['web/alive'])
})

void t.test('an overridden service retains a check that has lost its ID, until it gets that check again', async t => {
  for (const definitions of [
    [service('web'), app],
    [app, service('web')],
  ]) {
    const agent = startReconciler([web])
    for (const definition of definitions) await agent.registrations.registerService(registration(definition))
    t.strictSame(running(agent), ['app/alive', 'web/alive@web'])
    agent.declare()
    t.strictSame(running(agent), ['app/alive', 'web/alive@web'], 'after the deletion of the file')
    await agent.registrations.registerCheck(check('alive', { serviceId: 'web' }))
    t.strictSame(running(agent), ['web/alive'], 'after a registration of the check')
  }
})

void t.test("a client's check returns after a file has had its ID, unless the file replaced it", async t => {
  for (const [serviceId, meanwhile, after] of [
    ['db', ['db/extra@db', 'web/extra'], ['db/extra']],
    ['web', ['web/extra'], []],
    ['', ['web/extra'], []],
  ] as const) {
    const services = [service('web'), service('db')]
    const agent = startReconciler(services)
    await agent.registrations.registerCheck(check('extra', { serviceId }))
    agent.declare(...services, check('extra', { serviceId: 'web' }))
    t.strictSame(running(agent), meanwhile, `a check of "${serviceId}"`)
    agent.declare(...services)
    t.strictSame(running(agent), after, `a check of "${serviceId}", after the deletion of the file`)
  }
})

void t.test('the check inside a registration returns after a file has replaced it', async t => {
  const agent = startReconciler([])
  await agent.registrations.registerService(registration(app))
  agent.declare(check('alive', { serviceId: 'app' }))
  agent.declare()
  t.strictSame(running(agent), ['app/alive'])
})
