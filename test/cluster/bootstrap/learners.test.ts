import t from 'tap'
import { Learners } from '../../../src/cluster/bootstrap/join/learners.js'
import { unreachable } from '../../../src/cluster/rpc/unreachable.js'
import type { EtcdAdmin } from '../../../src/store/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'

const statuses = {
  'serves clients': () => Promise.resolve({ leader: 'e1' }),
  'does not serve clients yet': () => Promise.resolve({ leader: '' }),
  'is restarting': () => Promise.reject(new Error('cannot reach etcd')),
  'has an unreachable agent': () => Promise.reject(unreachable('10.0.0.2:8301', false, new Error('refused'))),
}

t.test(
  'a new learner is promoted as soon as its etcd serves clients, and a late one when autopilot allows',
  async t => {
    for (const [status, ageMs, isAllowed, expected] of [
      ['serves clients', 0, false, true],
      ['serves clients', 5000, false, false],
      ['serves clients', 5000, true, true],
      ['does not serve clients yet', 0, true, false],
      ['is restarting', 0, true, false],
      ['has an unreachable agent', 0, false, false],
      ['has an unreachable agent', 0, true, true],
    ] as const) {
      const clock = new FakeClock()
      const promoted: string[] = []
      const admin: Pick<EtcdAdmin, 'promote'> = { promote: id => Promise.resolve(void promoted.push(id)) }
      const learners = new Learners({
        recordRaftChange: () => undefined,
        admin: admin as EtcdAdmin,
        clock,
        log: new RecordingLog(),
        msSinceContact: () => 0,
        raftStatus: statuses[status],
        canPromote: () => isAllowed,
        rejectionOf: async () => undefined,
      })
      const learner = { id: 'e2', name: '', peerUrls: [], learner: true }
      await learners.tick([learner])
      await clock.advance(ageMs)
      await learners.tick([{ ...learner, name: 's2' }])
      t.equal(promoted.length > 0, expected, `it ${status} after ${ageMs} ms; autopilot allows: ${isAllowed}`)
    }
  },
)

t.test('a learner is removed if the catalog rejects it, and waits if the catalog is unavailable', async t => {
  const calls: string[] = []
  const admin: Pick<EtcdAdmin, 'promote' | 'remove'> = {
    promote: id => Promise.resolve(void calls.push(`promote ${id}`)),
    remove: id => Promise.resolve(void calls.push(`remove ${id}`)),
  }
  const learners = new Learners({
    recordRaftChange: () => undefined,
    admin: admin as EtcdAdmin,
    clock: new FakeClock(),
    log: new RecordingLog(),
    msSinceContact: () => 0,
    raftStatus: statuses['serves clients'],
    canPromote: () => true,
    rejectionOf: async id => {
      if (id === 's4') throw new Error('No cluster leader')
      return id === 's2' ? new Error('it was removed') : undefined
    },
  })
  await learners.tick(['2', '3', '4'].map(n => ({ id: `e${n}`, name: `s${n}`, peerUrls: [], learner: true })))
  t.strictSame(calls, ['remove e2', 'promote e3'])
})
