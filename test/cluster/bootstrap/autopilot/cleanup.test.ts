import t from 'tap'
import { defaultAutopilot } from '../../../../src/model/catalog/autopilot.js'
import { Autopilot } from '../../../../src/cluster/bootstrap/autopilot/autopilot.js'
import type { MemberStatus, RaftServer } from '../../../../src/cluster/types.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { RecordingLog } from '../../../support/recording-log.js'

/** The third of three servers: its member status, and whether its agent and its etcd respond. */
interface ThirdServer {
  readonly status: MemberStatus
  readonly agent: boolean
  readonly etcd: boolean
  readonly voter: boolean
  /** Its agent responds only from this second on. */
  readonly upAt?: number
  /** Its agent no longer responds from this second on. */
  readonly downAt?: number
}

/** Returns the servers that autopilot removes within a minute, and from which second the third can be promoted. */
async function runForOneMinute(
  { status, agent, etcd, voter, upAt = 0, downAt = Infinity }: ThirdServer,
  cleanupDeadServers = true,
) {
  const clock = new FakeClock()
  let second = 0
  let mayVoteAt: number | undefined
  const removed: string[] = []
  const servers = ['one', 'two', 'three'].map((id, i): RaftServer => ({
    id,
    node: id,
    address: `127.0.0.${i}:8300`,
    leader: i === 0,
    voter: i < 2 || voter,
  }))
  const autopilot = new Autopilot({
    clock,
    log: new RecordingLog(),
    servers: () => servers,
    knownServer: () => undefined,
    isDamaged: () => false,
    configurationStore: {
      initial: { ...defaultAutopilot, cleanupDeadServers },
      read: () => Promise.resolve(undefined),
      write: () => Promise.resolve(true),
    },
    raftStatus: ({ id }) =>
      id === 'three' && (!agent || second < upAt || second >= downAt)
        ? Promise.reject(new Error('no answer'))
        : Promise.resolve({
            id,
            cluster: 'c',
            member: id,
            leader: 'one',
            learner: false,
            term: 1,
            index: 1,
            lastContact: 0,
          }),
    memberStatus: id => (id === 'three' ? status : 'alive'),
    msSinceContact: () => 0,
    etcdResponds: ({ id }) => Promise.resolve(id !== 'three' || etcd),
    remove: id => {
      removed.push(id)
      return Promise.resolve(true)
    },
  })
  // A new leader promotes every learner.
  await clock.advance(60_000)
  for (; second < 60; second++) {
    await autopilot.tick(0)
    if (autopilot.canPromote('three')) mayVoteAt ??= second
    await clock.advance(1000)
  }
  return { removed: [...new Set(removed)], mayVote: autopilot.canPromote('three'), mayVoteAt }
}

t.test(
  'autopilot removes a dead or departed server from Raft, but not a failed server whose etcd still responds',
  async t => {
    const cases: readonly (readonly [string, ThirdServer, readonly string[]])[] = [
      ['its agent and its etcd are both dead', { status: 'failed', agent: false, etcd: false, voter: true }, ['three']],
      ['its agent is killed, but its etcd still runs', { status: 'failed', agent: false, etcd: true, voter: true }, []],
      [
        'it is back, and listed as failed until its next heartbeat',
        { status: 'failed', agent: true, etcd: true, voter: true },
        [],
      ],
      ['it has only just stopped', { status: 'failed', agent: true, etcd: false, voter: true, downAt: 49 }, []],
      ['only the leader cannot reach it', { status: 'alive', agent: false, etcd: false, voter: true }, []],
      ['its agent runs without its etcd', { status: 'alive', agent: true, etcd: false, voter: true }, []],
      ['it has left', { status: 'left', agent: false, etcd: true, voter: true }, ['three']],
      ['it rejoins as a learner after it has left', { status: 'left', agent: true, etcd: true, voter: false }, []],
      ['it rejoins, and is still starting', { status: 'failed', agent: true, etcd: false, voter: false, upAt: 3 }, []],
      ['it died as a learner', { status: 'failed', agent: false, etcd: false, voter: false }, ['three']],
    ]
    for (const [name, third, removed] of cases) t.strictSame((await runForOneMinute(third)).removed, removed, name)
  },
)

t.test('autopilot may promote a learner that is listed as failed, but only if it responds', async t => {
  t.ok((await runForOneMinute({ status: 'failed', agent: true, etcd: true, voter: false })).mayVote)
  t.notOk((await runForOneMinute({ status: 'failed', agent: false, etcd: false, voter: false })).mayVote)
})

t.test('a learner waits for the stabilization time only if it was unhealthy beyond its start', async t => {
  const learner = { status: 'failed', agent: true, etcd: true, voter: false } as const
  for (const [upAt, mayVoteAt] of [
    [0, 0],
    [1, 2],
    [3, 4],
    [5, 16],
  ] as const)
    t.equal((await runForOneMinute({ ...learner, upAt })).mayVoteAt, mayVoteAt, `healthy after ${upAt} s`)
})

t.test('autopilot removes no server if cleanup_dead_servers is off', async t => {
  const dead = { status: 'failed', agent: false, etcd: false, voter: true } as const
  t.strictSame((await runForOneMinute(dead, false)).removed, [])
})
