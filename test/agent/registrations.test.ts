import { setImmediate } from 'node:timers/promises'
import t from 'tap'
import { noPersistence } from '../../src/agent/index.js'
import { MusterError } from '../../src/lib/errors.js'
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

t.test('a failed write names the entry, the consequence and the remedy', async t => {
  const fail = () => Promise.reject(new MusterError('DISK', 'the disk is full', { hint: 'another hint' }))
  const limit = () => Promise.reject(new MusterError('AGENT_TOO_MANY_ENTRIES', 'too many', { hint: 'remove some' }))
  const persistence = { ...noPersistence(), putService: fail, deleteService: fail, putCheck: limit, deleteCheck: fail }
  const { registrations } = startReconciler([], { persistence })
  await t.rejects(registrations.registerService({ definition: service('web'), replaceExistingChecks: false }), {
    message: /^service web is registered, but/,
    hint: /free up disk space/,
  })
  await t.rejects(registrations.removeService('web'), { message: /^service web is removed, but/, hint: /writable/ })
  await t.rejects(registrations.registerCheck(check('c')), { message: /^check c is registered/, hint: 'remove some' })
  await t.rejects(registrations.removeCheck('c'), { message: /^check c is removed/ })
})

t.test('a failed write after a reload is logged', async t => {
  const persistence = { ...noPersistence(), deleteService: () => Promise.reject(new Error('the disk is full')) }
  const { registrations, declare, log } = startReconciler([], { persistence })
  await registrations.registerService({ definition: service('web'), replaceExistingChecks: false })
  declare(service('web'))
  await setImmediate()
  t.match(log.lines.at(-1), { level: 'warn', message: /^could not persist/, fields: { error: /the disk is full/ } })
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
