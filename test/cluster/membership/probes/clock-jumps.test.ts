import t from 'tap'
import { memberRestarting } from '../../../../src/catalog/index.js'
import { reconcile } from '../../../../src/cluster/membership/reconcile-task.js'
import { hours } from '../../../../src/lib/time/duration.js'
import { RecordingLog } from '../../../support/recording-log.js'
import { idOf, memoryCluster } from './cluster.js'

for (const jump of [3_600_000, -3_600_000]) {
  void t.test(`a restart's grace lasts as announced if the leader's clock differs by ${jump} ms`, async t => {
    const cluster = await memoryCluster(t, { servers: 1, clients: 2 })
    const { catalog, clock } = cluster
    const since = clock.now()
    await catalog.execute(
      memberRestarting(idOf('c1'), { reason: 'restarting', since, until: since + 30_000, leaves: false }),
    )
    cluster.kill('c1')
    clock.jump(jump)
    const deps = { catalog, clock, countsAsAlive: () => false, reconnectTimeout: hours(72), log: new RecordingLog() }
    await reconcile(deps, new AbortController().signal)
    await clock.advance(29_900)
    t.equal(cluster.statusOf('c1'), 'restarting')
    await clock.advance(500)
    t.equal(cluster.statusOf('c1'), 'failed')
  })

  void t.test(`a silent member stays alive for ten minutes if the clock jumps by ${jump} ms`, async t => {
    const cluster = await memoryCluster(t, { servers: 1, clients: 2 })
    cluster.cut(['c1'], ['s1'])
    await cluster.clock.advance(20_000)
    cluster.clock.jump(jump)
    await cluster.clock.advance(580_000)
    t.equal(cluster.statusOf('c1'), 'silent')
    await cluster.clock.advance(20_000)
    t.equal(cluster.statusOf('c1'), 'failed')
  })
}
