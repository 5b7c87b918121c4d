import t from 'tap'
import type { LeaseMarker } from '../../../src/catalog/index.js'
import { raftElection } from '../../../src/cluster/membership/election.js'
import { openCatalog } from '../../catalog/samples.js'
import { serverInfo } from './samples.js'

const [s1, s2, s3] = [1, 2, 3].map(n => serverInfo(`s${n}`, String(n), { address: `127.0.0.${n}` })) as [
  ReturnType<typeof serverInfo>,
  ReturnType<typeof serverInfo>,
  ReturnType<typeof serverInfo>,
]

void t.test(
  'the Raft leader runs cluster-wide background tasks; if its agent is down, the live server with the lowest ID does',
  async t => {
    const { catalog } = await openCatalog(t)
    const mark = {} as LeaseMarker
    for (const [leader, living, self, expected, damaged] of [
      ['', [s1, s2, s3], s1, undefined],
      ['127.0.0.2:8300', [s1, s2, s3], s1, s2],
      ['127.0.0.2:8300', [s1, s2, s3], s2, s2],
      // The Raft leader has not sent its first heartbeat yet.
      ['127.0.0.2:8300', [s1, s3], s2, s2],
      // The leader's agent is down, but its etcd still leads.
      ['127.0.0.2:8300', [s1, s3], s1, s1],
      ['127.0.0.2:8300', [s1, s3], s3, s1],
      ['127.0.0.1:8300', [s2, s3], s3, s2],
      ['127.0.0.2:8300', [], s3, s2],
      // A leader that formation does not know yet.
      ['127.0.0.9:8300', [s1, s3], s1, s1],
      // A server with damaged data runs no tasks, even while its etcd leads.
      ['127.0.0.1:8300', [s1, s2, s3], s1, s2, s1],
      ['127.0.0.2:8300', [s1, s3], s3, s3, s1],
    ] as const) {
      const election = raftElection(
        {
          leader: { address: leader, isSelf: leader === `${self.address}:8300` },
          servers: () => [s3, s2, s1],
          isDamaged: (id: string) => id === damaged?.id,
        } as never,
        new Proxy(catalog, {
          get: (_, name) =>
            name === 'livenessMarkers'
              ? { get: (id: string) => (living.some(one => one.id === id) ? mark : undefined) }
              : true,
        }),
        () => self,
      )
      const what = `leader ${leader}, alive ${living.map(({ name }) => name).join()}, seen from ${self.name}`
      t.equal(election.isLeader, expected?.id === self.id, what)
      t.equal(election.leaderAddress(), expected === undefined ? '' : `${expected.address}:8301`, what)
      t.equal(election.leaderRaftAddress(), leader)
    }
  },
)
