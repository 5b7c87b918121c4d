import t from 'tap'
import { ClusterChange } from '../../../src/cluster/client/cluster-change.js'
import { FakeClock } from '../../support/fake-clock.js'

void t.test('the data of another cluster waits, but not that of the cluster to which an agent returns', async t => {
  const change = new ClusterChange(new FakeClock())
  change.start('empty', 8000, 'lost')
  t.equal(change.remainingMs, 35_000)
  change.start('lost', 8000, 'empty')
  t.strictSame([change.remainingMs, change.problems()], [0, []])
})
