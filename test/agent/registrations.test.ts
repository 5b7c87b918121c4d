import t from 'tap'
import { noPersistence } from '../../src/agent/index.js'
import { check, service } from './definitions.js'
import { startReconciler } from './reconcile/reconciling.js'

t.test('a registration that replaces its checks fails while an earlier deletion is not on disk', async t => {
  const persistence = { ...noPersistence(), flush: () => Promise.reject(new Error('the disk is full')) }
  const { registrations } = startReconciler([], { persistence })
  const register = async (replaceExistingChecks: boolean) =>
    registrations.registerService({ definition: service('web'), replaceExistingChecks })
  await t.resolves(register(false))
  await t.rejects(register(true), /the disk is full/)
})

t.test('a registration removes other checks only on request, and never ends maintenance mode', async t => {
  for (const [replaceExistingChecks, expected] of [
    [false, ['a critical', 'b passing', 'c critical', 'extra critical']],
    [true, ['b passing', 'c critical']],
  ] as const) {
    const { registrations, local, checksOf } = startReconciler([])
    const register = (...ids: string[]) =>
      registrations.registerService({
        definition: service('s', { checks: ids.map(id => check(id)) }),
        replaceExistingChecks,
      })
    await register('a', 'b')
    await registrations.registerCheck(check('extra', { serviceId: 's' }))
    await registrations.setMaintenance('s', true, '')
    local.setStatus('b', 'passing', '')
    await register('b', 'c')
    t.strictSame(checksOf('s'), ['_service_maintenance:s critical', ...expected])
  }
})

t.test('a declared service that was critical for too long returns in maintenance mode', async t => {
  const { registrations, reconciler, local, checksOf } = startReconciler([service('web')])
  await registrations.setMaintenance('web', true, '')
  registrations.reap('web', 'alive')
  t.equal(local.services().size + local.checks().size, 0)
  reconciler.reconcile(() => true)
  t.strictSame(checksOf('web'), ['_service_maintenance:web critical'])
})
