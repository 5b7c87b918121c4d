import t, { type Test } from 'tap'
import { openPersistence } from '../../../src/agent/index.js'
import { serviceFromApi, type ServiceDefinition } from '../../../src/config/index.js'
import { settingsWith } from '../../http/support/settings.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { startReconciler } from '../reconcile/reconciling.js'

const tcp = (port: number, Interval = '10s') => ({ TCP: `127.0.0.1:${port}`, Interval })
const http = { HTTP: 'http://127.0.0.1:1/', Interval: '10s' }
const ttl = (Name: string) => ({ Name, TTL: '1h' })
const web = (Checks: readonly object[]) => serviceFromApi({ Name: 'web', Checks }, settingsWith(), '')

/** Returns a function that starts an agent after stopping the previous one. */
function restarter(t: Test) {
  const dataDir = temporaryDirectory(t)
  let agent: ReturnType<typeof startReconciler> | undefined
  t.teardown(() => agent?.persistence.close())
  return async (service: ServiceDefinition, bootId?: string) => {
    await agent?.persistence.close()
    const persistence = openPersistence(dataDir, new FakeClock(), new RecordingLog())
    return (agent = startReconciler([service], { persistence, bootId }))
  }
}

/** The checks before and after an edit, and whose result each check has afterward, by position. */
const edits = [
  ['the first check is removed', [tcp(1), tcp(2), tcp(3)], [tcp(2), tcp(3)], ['1', '2']],
  ['a check is inserted', [tcp(1), tcp(2)], [tcp(3), tcp(1), tcp(2)], ['', '0', '1']],
  ['a second check is added', [tcp(1)], [tcp(1), tcp(2)], ['0', '']],
  ['two checks are swapped', [tcp(1), tcp(2)], [tcp(2), tcp(1)], ['1', '0']],
  ['a new check gets the ID of one that moved', [tcp(1), tcp(2)], [tcp(2), tcp(3)], ['1', '']],
  ['a check is edited', [tcp(1), tcp(2)], [tcp(1), tcp(3)], ['0', '1']],
  ['two checks are swapped and get a new interval', [tcp(1), tcp(2)], [tcp(2, '5s'), tcp(1, '5s')], ['1', '0']],
  ['one check is removed, and the other gets a new interval', [tcp(1), tcp(2)], [tcp(2, '5s')], ['1']],
  ['the kind changes', [tcp(1)], [http], ['']],
  ['the kind changes under an explicit ID', [{ ...tcp(1), CheckID: 'a' }], [{ ...ttl('a'), CheckID: 'a' }], ['']],
  ['an explicit ID changes', [{ ...tcp(1), CheckID: 'a' }], [{ ...tcp(1), CheckID: 'b' }], ['']],
  ['TTL checks differ only by name', [ttl('a'), ttl('b')], [ttl('b')], ['1']],
] as const

for (const isStopped of [false, true])
  t.test(`a check retains only its own result, if the agent is ${isStopped ? 'stopped' : 'running'}`, async t => {
    for (const [name, before, after, expected] of edits) {
      const start = restarter(t)
      let agent = await start(web(before))
      for (const [at, { id }] of web(before).checks.entries()) agent.local.setStatus(id, 'passing', String(at))
      if (isStopped) agent = await start(web(after))
      else agent.declare(web(after))
      const checks = web(after).checks.map(({ id }) => agent.local.checks().get(id))
      t.strictSame(
        checks.map(check => [check?.output, check?.status]),
        expected.map(output => [output, output === '' ? 'critical' : 'passing']),
        name,
      )
    }
  })

t.test('a relative check retains its own result if its ID changes while its service moves', async t => {
  const ready = { HTTP: '/ready', Interval: '10s' }
  const live = { HTTP: '/live', Interval: '10s' }
  const port = { TCP: 'true', Interval: '10s' }
  const before = serviceFromApi({ Name: 'web', Port: 80, Checks: [ready, live, port] }, settingsWith(), '')
  const after = serviceFromApi({ Name: 'web', Port: 81, Checks: [live, port] }, settingsWith(), '')
  for (const isStopped of [false, true]) {
    const start = restarter(t)
    let agent = await start(before)
    for (const [at, { id }] of before.checks.entries()) agent.local.setStatus(id, 'passing', String(at))
    if (isStopped) agent = await start(after)
    else agent.declare(after)
    const outputs = after.checks.map(({ id }) => agent.local.checks().get(id)?.output)
    t.strictSame(outputs, ['1', '2'], isStopped ? 'stopped' : 'running')
  }
})

t.test('an edit of the declared status applies only to a check that has no result', async t => {
  for (const check of [tcp(1), ttl('a')])
    for (const [hasResult, expected] of [
      [false, 'critical'],
      [true, 'passing'],
    ] as const) {
      const agent = await restarter(t)(web([{ ...check, CheckID: 'a', Status: 'passing' }]))
      if (hasResult) agent.local.setStatus('a', 'passing', '')
      agent.declare(web([{ ...check, CheckID: 'a' }]))
      t.equal(agent.local.checks().get('a')?.status, expected)
    }
})

t.test('after a reboot, but not after a restart, a polled check is critical and runs at once', async t => {
  const service = web([
    { ...tcp(1), CheckID: 'port', Status: 'passing' },
    { ...ttl('ttl'), CheckID: 'ttl' },
  ])
  const cases = [
    [['a', 'a'], 'passing'],
    [[undefined, 'a'], 'passing'],
    [['a', undefined], 'passing'],
    [['a', 'b'], 'critical'],
    [['a', 'b', 'b'], 'critical'],
    [[undefined, 'a', 'b'], 'critical'],
  ] as const
  for (const [[first, ...later], expected] of cases) {
    const start = restarter(t)
    let agent = await start(service, first)
    for (const { id } of service.checks) agent.local.setStatus(id, 'passing', 'fine')
    await agent.registrations.setMaintenance('web', true, '')
    for (const bootId of later) agent = await start(service, bootId)
    t.strictSame(
      [agent.checksOf('web'), agent.started.get('port')?.isUrgent],
      [['_service_maintenance:web critical', `port ${expected}`, 'ttl passing'], expected === 'critical'],
      `boot IDs ${[first, ...later].join()}`,
    )
  }
})
