import t from 'tap'
import { unitResult } from '../../src/cli/doctor/units.js'

t.test('muster doctor rates a systemd unit as good, warning or bad by its ActiveState and StatusText', async t => {
  for (const [state, status, expected] of [
    ['inactive', '', undefined],
    ['active', '', 'good'],
    ['reloading', 'No problems', 'good'],
    ['failed', '', 'bad'],
    ['activating', '', 'bad'],
    ['active', 'Problems: template-waiting. Run "muster doctor".', 'warning'],
    ['active', 'Problems: config-warning (2), no-servers. Run "muster doctor".', 'bad'],
  ])
    t.equal(
      unitResult('agent', `StatusText=${status}\nId=a.service\nActiveState=${state}`)?.state,
      expected,
      `${state} ${status}`,
    )
  t.equal(unitResult('agent', 'System has not been booted with systemd'), undefined)
})

t.test('muster doctor reports a stopped template unit only if it is enabled', async t => {
  const stopped = (fileState: string) =>
    unitResult('templates', `Id=a.service\nActiveState=inactive\nStatusText=\nUnitFileState=${fileState}`)
  t.match(stopped('enabled'), { state: 'bad', remedy: 'systemctl start a.service' })
  t.equal(stopped('disabled'), undefined)
})
