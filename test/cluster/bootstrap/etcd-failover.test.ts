import t from 'tap'
import { EtcdFailover } from '../../../src/cluster/bootstrap/raft/etcd-failover.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { pass } from '../membership/samples.js'

void t.test('a server that was removed from Raft sends client agents elsewhere until it has rejoined', async t => {
  const clock = new FakeClock()
  const formation = { state: { phase: 'waiting' }, servers: () => [], isDamaged: () => false }
  const etcdProcess = { state: 'running', admin: { status: () => Promise.resolve({ leader: '1' }) } }
  const failover = new EtcdFailover({ self: 's1', formation, etcdProcess, clock, log: new RecordingLog() } as never)
  const active: boolean[] = []
  for (const phase of ['entering', 'member', 'waiting', 'entering', 'member']) {
    formation.state = { phase }
    await pass(clock, 2000)
    active.push(failover.isActive)
  }
  failover.close()
  t.strictSame(active, [false, false, true, true, false])
})
