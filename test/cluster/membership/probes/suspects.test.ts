import t from 'tap'
import { nextStatus, type Finding } from '../../../../src/cluster/membership/probes/suspects.js'
import { hours } from '../../../../src/lib/time/duration.js'

void t.test('a suspect fails after its deadline, unless it sends heartbeats or may still be restarting', async t => {
  const restarting = { reason: 'restarting', since: 0, until: hours(2), leaves: true } as const
  const statusOf = (finding: Finding, absence?: typeof restarting, absenceLeftMs = 0) =>
    nextStatus({ since: 0, deadline: 1000, finding } as never, absence, { monotonic: hours(1), absenceLeftMs }, 0)
  t.equal(statusOf('overloaded'), 'failed')
  t.equal(statusOf('heartbeating'), undefined)
  t.equal(statusOf('inconclusive', restarting, 1), undefined)
  t.equal(statusOf('inconclusive', restarting), 'left')
})
