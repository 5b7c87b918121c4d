import t from 'tap'
import { resolveConflicts } from '../../../src/agent/sources/docker/conflicts.js'
import { originOf } from '../../../src/agent/sources/docker/declare.js'
import { containerKind } from '../../../src/agent/sources/docker/kind.js'
import { originText, type ServiceSource } from '../../../src/agent/sources/source.js'
import type { ServiceDefinition } from '../../../src/config/index.js'
import { check, service } from '../definitions.js'
import { declarationsOf, startReconciler, type Definitions } from './reconciling.js'

const web = service('web', { port: 1, container: 'abc', checks: [check('alive')] })
const registration = { definition: service('web', { port: 2 }), replaceExistingChecks: false }

/** Starts a reconciler with these files, and a source whose containers the test starts and stops. */
function start(files: Definitions = []) {
  const containers: ServiceDefinition[] = []
  const candidate = (definition: ServiceDefinition) => ({
    service: { definition, origin: originOf(definition.id) },
    health: undefined,
    isStopping: false,
  })
  const source: Pick<ServiceSource, 'kind' | 'declare' | 'applied'> = {
    kind: containerKind,
    declare: ownerOf => resolveConflicts(containers.map(candidate), ownerOf),
    applied: () => undefined,
  }
  const agent = startReconciler(files, { sources: [source as ServiceSource] })
  return {
    ...agent,
    containers,
    run: (...definitions: readonly ServiceDefinition[]): void => {
      containers.splice(0, containers.length, ...definitions)
      agent.reconciler.reconcile()
    },
    originOfWeb: (): string | undefined => {
      const origin = agent.local.services().get('web')?.origin
      return origin && originText(origin)
    },
  }
}

void t.test('a container gets its service as soon as a client frees the ID', async t => {
  const { registrations, run, originOfWeb } = start()
  await registrations.registerService({ ...registration, definition: service('web', { checks: [check('own')] }) })
  run(web)
  t.not(originOfWeb(), 'docker:web')
  await registrations.removeCheck('own')
  await registrations.removeService('web')
  t.equal(originOfWeb(), 'docker:web')
})

for (const how of ['a request', 'the deletion of a file'])
  void t.test(`a container gets its service as soon as ${how} frees the ID of its check`, async t => {
    const { registrations, declare, run, originOfWeb } = start([service('db')])
    await registrations.registerCheck(check('alive', { serviceId: 'db' }))
    run(web)
    t.equal(originOfWeb(), undefined)
    if (how === 'a request') await registrations.removeCheck('alive')
    else declare()
    t.equal(originOfWeb(), 'docker:web')
  })

void t.test('a container that has taken its check ID back from a client also gets it after a restart', async t => {
  const { registrations, reconciler, run, checksOf } = start([service('db')])
  const checks = () => [...checksOf('db'), ...checksOf('web')]
  run(web)
  await registrations.registerCheck(check('alive', { serviceId: 'db' }))
  reconciler.reconcile(() => true)
  run()
  t.strictSame(checks(), ['alive critical'])
  run(web)
  t.strictSame(checks(), ['alive@db critical', 'alive critical'])
})

void t.test("a client's override of a container lasts until that container is renewed", async t => {
  const { registrations, reconciler, run, originOfWeb } = start()
  run(web)
  await registrations.registerService(registration)
  run(web)
  t.strictSame(reconciler.plan(declarationsOf([])).services, [], 'a plan of the files does not list it')
  t.not(originOfWeb(), 'docker:web')
  reconciler.reconcile(() => true)
  t.equal(originOfWeb(), 'docker:web')
})

void t.test("a client's registration of a container's instance retains the checks of its labels", async t => {
  const { registrations, local, run } = start()
  run(web)
  await registrations.registerService({ ...registration, definition: service('web', { port: 1 }) })
  run()
  t.strictSame(local.checks().get('alive')?.definition, web.checks[0])
})

void t.test('maintenance mode waits for a stopped container for longer than an hour', async t => {
  const { registrations, reconciler, clock, run, checksOf } = start()
  run(web)
  await registrations.setMaintenance('web', true, '')
  t.strictSame(reconciler.containers(), [])
  run()
  t.strictSame(reconciler.containers(), ['abc'], 'the source must find out whether it still exists')
  await clock.advance(2 * 3_600_000)
  run(web)
  t.strictSame(checksOf('web'), ['_service_maintenance:web critical', 'alive critical'])
})

void t.test('the loader knows the services of containers before they run, but not those of files', async t => {
  const { reconciler, containers, local, run } = start([service('db')])
  containers.push(web)
  reconciler.discoverServices()
  t.strictSame([reconciler.knownServices(), local.services().has('web')], [['web'], false])
  run(web)
  t.strictSame(reconciler.knownServices(), ['web'])
})
