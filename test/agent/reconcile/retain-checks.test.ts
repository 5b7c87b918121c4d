import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { openPersistence } from '../../../src/agent/index.js'
import { fileKind } from '../../../src/agent/sources/files/kind.js'
import { serviceFromApi } from '../../../src/config/index.js'
import { SecretValues } from '../../../src/lib/text/secret-values.js'
import { settingsWith } from '../../http/support/settings.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { check, service } from '../definitions.js'
import { startReconciler, type Definitions } from './reconciling.js'

const minutes = (count: number): number => count * 60_000
const web = service('web')
const fromClient = { definition: { ...web, meta: { 'muster-registration': 'a' } }, replaceExistingChecks: true }
const registration = { definition: web, replaceExistingChecks: false }

function start(dataDir: string, files: Definitions, clock = new FakeClock()) {
  const secrets = new SecretValues()
  secrets.add('hunter2-hunter2')
  return startReconciler(files, { clock, secrets, persistence: openPersistence(dataDir, clock, new RecordingLog()) })
}

/** Adds maintenance mode and a check to the service of a file, runs the steps, and returns the notes of both. */
async function notesAfter(t: Test, steps: readonly (string | number)[]) {
  const dataDir = temporaryDirectory(t)
  const clock = new FakeClock()
  let agent = start(dataDir, [web], clock)
  await agent.registrations.setMaintenance('web', true, 'repair')
  await agent.registrations.registerCheck(check('extra', { serviceId: 'web', notes: 'repair' }))
  for (const step of steps) {
    if (typeof step === 'number') await clock.advance(minutes(step))
    else if (step === 'delete') agent.declare()
    else if (step === 'copy') agent.declare(web)
    else if (step === 'register') await agent.registrations.registerService(registration)
    else if (step === 'start the app') await agent.registrations.registerService(fromClient)
    else if (step === 'stop the app') await agent.registrations.removeService('web', { retainsMaintenance: true })
    else if (step === 'deregister') await agent.registrations.removeService('web')
    else if (step === 'reap') agent.registrations.reap('web', 'extra')
    else if (step === 'set the clock ahead') clock.jump(minutes(600))
    else {
      await agent.persistence.close()
      agent = start(dataDir, step === 'restart with the file' ? [web] : [], clock)
    }
  }
  await agent.persistence.close()
  return ['_service_maintenance:web', 'extra'].map(id => agent.local.checks().get(id)?.notes)
}

t.test('maintenance mode and the checks of clients outlast the file of their service by an hour', async t => {
  const cases = [
    [['delete', 59, 'copy'], 'repair'],
    [['delete', 60, 'copy'], undefined],
    [['delete', 'set the clock ahead', 'copy'], 'repair'],
    [['delete', 60, 'copy', 'restart with the file'], undefined],
    [['delete', 59, 'copy', 600, 'restart with the file'], 'repair'],
    [['delete', 30, 'restart', 29, 'copy'], 'repair'],
    [['delete', 30, 'restart', 30, 'copy'], undefined],
    [[600, 'delete', 30, 'restart', 30, 'copy'], undefined],
    [['delete', 59, 'restart with the file'], 'repair'],
    [['delete', 60, 'restart with the file'], undefined],
    [[600, 'restart', 59, 'copy'], 'repair'],
    [['restart', 30, 'restart', 30, 'copy'], undefined],
    [['delete', 'register', 'restart'], undefined],
  ] as const
  for (const [steps, expected] of cases)
    t.strictSame(await notesAfter(t, steps), [expected, expected], steps.join(', '))
})

t.test('maintenance mode outlasts a registration of the client library by an hour', async t => {
  const cases = [
    [['stop the app', 59], 'repair'],
    [['stop the app', 60], undefined],
    [['stop the app', 30, 'restart', 29], 'repair'],
    [['stop the app', 30, 'restart', 30], undefined],
    [['stop the app', 'start the app', 600, 'restart'], 'repair'],
    [['stop the app', 'register'], undefined],
    [['deregister'], undefined],
    [['reap', 59], 'repair'],
    [['register', 'reap'], undefined],
  ] as const
  for (const [steps, expected] of cases) {
    const notes = await notesAfter(t, ['start the app', 'delete', ...steps, 'start the app'])
    t.strictSame(notes, [expected, undefined], steps.join(', '))
  }
})

t.test("the client library takes over the maintenance mode of a deleted file, but not a client's check", async t => {
  t.strictSame(await notesAfter(t, ['delete', 'start the app']), ['repair', undefined])
})

t.test('a check that is dropped after the hour is logged with its service and the reason', async t => {
  const { registrations, declare, clock, log } = startReconciler([web])
  await registrations.registerCheck(check('extra', { serviceId: 'web' }))
  declare()
  await clock.advance(minutes(60))
  declare()
  const fields = { check: 'extra', service: 'web', reason: 'absent for an hour' }
  t.match(log.lines, [{ level: 'warn', message: /^dropped a persisted check/, fields }])
})

t.test('an overridden service retains the newest version of a declared check, unless it was removed', async t => {
  const probe = check('probe', { serviceId: 'web' })
  const declared = service('web', { checks: [check('alive')] })
  const { registrations, declare, local } = startReconciler([declared, probe])
  await registrations.registerService({ ...registration, definition: { ...web, port: 81 } })
  t.equal(local.checks().get('probe')?.origin.source, fileKind, 'the file has the check while it exists')
  await registrations.removeCheck('alive')
  declare(declared, { ...probe, notes: 'edited' })
  declare()
  t.strictSame(
    [...local.checks().values()].map(({ id, notes }) => `${id} ${notes}`),
    ['probe edited'],
  )
})

t.test('an overridden service retains the checks that go together with its declaration', async t => {
  const declared = service('web', { checks: [check('alive')] })
  const probe = check('probe', { serviceId: 'web' })
  const cases = [
    ['both files are deleted', [[]], ['alive', 'probe']],
    ['both files are deleted while the agent is stopped', [], ['alive', 'probe']],
    ["the check's file is deleted first", [[declared], []], ['alive']],
    ["the check's file is deleted later", [[probe], []], ['alive']],
    ['a file takes the service back', [[], [web], []], []],
  ] as const
  for (const [name, edits, expected] of cases) {
    const dataDir = temporaryDirectory(t)
    const first = start(dataDir, [declared, probe])
    await first.registrations.registerService(registration)
    for (const files of edits) first.declare(...files)
    await first.persistence.close()
    const second = start(dataDir, [])
    await second.persistence.close()
    for (const { local } of [first, second]) t.strictSame([...local.checks().keys()].sort(), expected, name)
  }
})

t.test("a registration never persists a file's script, secret or token", async t => {
  const dataDir = temporaryDirectory(t)
  const Checks = [
    { Args: ['/bin/probe'], Interval: '1s' },
    { HTTP: 'http://127.0.0.1:1/', Header: { Key: ['hunter2-hunter2'] }, Interval: '1s' },
    { TCP: '127.0.0.1:1', Interval: '1s' },
  ]
  const first = start(dataDir, [serviceFromApi({ Name: 'web', Checks }, settingsWith(), 'token-of-file')])
  await first.registrations.registerService(registration)
  for (const id of [...first.local.checks().keys()]) first.local.setStatus(id, 'passing', '')
  await first.persistence.close()
  t.notMatch(fs.readFileSync(path.join(dataDir, 'registered', 'journal'), 'utf8'), /probe|hunter2|token-of-file/)
  const second = start(dataDir, [])
  await second.persistence.close()
  t.strictSame(second.checksOf('web'), ['service:web:1 critical', 'service:web:2 critical', 'service:web:3 passing'])
})

t.test("a client's own script is persisted, and a file's advisory script stays advisory", async t => {
  const dataDir = temporaryDirectory(t)
  const script = { Args: ['/bin/probe'], Interval: '1s' }
  const define = (Name: string, Check: object) => serviceFromApi({ Name, Check }, settingsWith(), '')
  const first = start(dataDir, [define('web', { ...script, Advisory: true })])
  await first.registrations.registerService(registration)
  await first.registrations.registerService({ ...registration, definition: define('db', script) })
  await first.persistence.close()
  const { local, persistence } = start(dataDir, [])
  await persistence.close()
  t.match(local.checks().get('service:db')?.definition, { kind: { type: 'script' } })
  t.match(local.checks().get('service:web')?.definition, { advisory: true, notes: /was not persisted/ })
})
