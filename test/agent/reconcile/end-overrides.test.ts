import t from 'tap'
import { check, service } from '../definitions.js'
import { declarationsOf, startReconciler } from './reconciling.js'

const web = service('web', { checks: [check('alive')] })

void t.test('a check that a client has removed stays removed when another file changes', async t => {
  const { registrations, declare, checksOf } = startReconciler([web])
  await registrations.removeCheck('alive')
  declare(web, service('db'))
  t.strictSame(checksOf('web'), [])
})

void t.test('the tags of a client last until the declaration of their service changes', async t => {
  const db = service('db', { tags: ['replica'], enableTagOverride: true })
  for (const [files, expected] of [
    [[db, web], 'primary 0'],
    [[{ ...db, port: 81 }], 'replica 81'],
    [[], undefined],
  ] as const) {
    const { registrations, declare, local } = startReconciler([db])
    await registrations.confirmService({ definition: { ...db, tags: ['primary'] }, replaceExistingChecks: false })
    declare(...files)
    const definition = local.registered('db')
    t.equal(definition && `${definition.tags.join()} ${definition.port}`, expected)
  }
})

void t.test('a file that takes over a service leaves its maintenance mode and its separate checks', async t => {
  const { registrations, reconciler, declare, checksOf, log } = startReconciler([])
  await registrations.registerService({ definition: web, replaceExistingChecks: false })
  await registrations.registerCheck(check('extra', { serviceId: 'web' }))
  await registrations.setMaintenance('web', true, '')
  reconciler.plan(declarationsOf([service('web')]))
  t.strictSame(log.messages('warn'), [], 'a plan logs nothing')
  declare(service('web'))
  t.strictSame(checksOf('web'), ['_service_maintenance:web critical', 'extra critical'])
  t.match(log.lines.at(-1), { message: /the file wins/, fields: { service: 'web', at: 'web.json:1' } })
})

void t.test('a comparison of only the affected services restores the checks of a renewed file', async t => {
  const db = service('db', { checks: [check('first'), check('second')] })
  const { registrations, reconciler, checksOf } = startReconciler([web, db])
  await registrations.removeCheck('second')
  await registrations.registerCheck(check('alive'))
  reconciler.reconcile(() => true, 'affected')
  t.strictSame([...checksOf('web'), ...checksOf('db')], ['alive critical', 'first critical', 'second critical'])
})

void t.test('a removed check stays removed when another check of its service is edited', async t => {
  const withFirst = (notes: string) => service('db', { checks: [check('first', { notes }), check('second')] })
  const { registrations, declare, checksOf } = startReconciler([withFirst('')])
  await registrations.removeCheck('second')
  declare(withFirst('edited'))
  t.strictSame(checksOf('db'), ['first critical'])
})
