import t from 'tap'
import { checkFromApi, type CheckDefinition } from '../../../src/config/index.js'
import { settingsWith } from '../../http/support/settings.js'
import { service } from '../definitions.js'
import { startReconciler } from './reconciling.js'

const services = [service('web'), service('db')]
const probe = checkFromApi({ Name: 'probe', ServiceID: 'web', TCP: '127.0.0.1:1', Interval: '1h' }, settingsWith())
const advisory = { ...probe, advisory: true } as const
const passing = { ...probe, status: 'passing' } as const

/** A version of the check in its file, the deletion of that file, or a failed run. */
type Step = CheckDefinition | 'delete' | 'fail'

const cases: readonly (readonly [title: string, steps: readonly Step[], isWithheld: boolean])[] = [
  ['a new check with the initial status passing', [passing], false],
  ['a new advisory check', [advisory], false],
  ['a check that stops being advisory before its first result', [advisory, probe], true],
  ['a check that stops being advisory after it has failed', [advisory, 'fail', probe], false],
  ['a passing check that stops being advisory', [{ ...passing, advisory: true }, passing], false],
  ['a new check that is edited', [probe, { ...probe, notes: 'edited' }], true],
  ['a new check that becomes advisory', [probe, advisory], false],
  ['a new check that is deleted', [probe, 'delete'], false],
  ['a new check that moves to another service', [probe, { ...probe, serviceId: 'db' }], true],
]

for (const [title, steps, isWithheld] of cases)
  void t.test(`${title} is ${isWithheld ? 'withheld' : 'not withheld'}`, async t => {
    const { declare, local, health } = startReconciler(services, { published: 'passing' })
    for (const step of steps) {
      if (step === 'fail') local.setStatus('probe', 'critical', 'failed')
      else if (step === 'delete') declare(...services)
      else declare(...services, step)
    }
    t.equal(health.isWithheld('probe'), isWithheld)
  })

void t.test('the check of a new service is not withheld, even if the catalog still has that service', async t => {
  const { declare, health } = startReconciler([], { published: 'passing' })
  declare(...services, probe)
  t.notOk(health.isWithheld('probe'))
})
