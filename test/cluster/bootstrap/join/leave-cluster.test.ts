import t from 'tap'
import { leaveCluster } from '../../../../src/cluster/bootstrap/join/leave-cluster.js'
import { RecordingLog } from '../../../support/recording-log.js'

void t.test('only the last voter leaves without being removed from Raft', async t => {
  const leaveAmong = (...voters: readonly string[]) => {
    const members = voters.map(name => ({ name, learner: false }))
    // Its etcd does not respond, so it cannot be removed.
    const member = { poll: () => Promise.resolve(), members, status: undefined }
    return leaveCluster({ self: { id: 'self' }, member, log: new RecordingLog() } as never, {} as never)
  }
  t.equal(await leaveAmong('self'), false)
  await t.rejects(leaveAmong('self', 'other'), { code: 'STORE_NO_LEADER' })
  await t.rejects(leaveAmong('other'), { code: 'STORE_NO_LEADER' })
})
