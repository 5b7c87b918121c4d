import t from 'tap'
import { defaultAutopilot } from '../../../../src/model/catalog/autopilot.js'
import {
  failureTolerance,
  isHealthy,
  quorum,
  removableServers,
  type RemovalCandidate,
} from '../../../../src/cluster/bootstrap/autopilot/health-rules.js'

t.test("a server is healthy only if it is alive, recently seen, in the leader's term and not far behind", async t => {
  const well = { status: 'alive' as const, lastContact: 200, lastTerm: 3, lastIndex: 750 }
  const leader = { term: 3, index: 1000 }
  const rows: readonly (readonly [string, Partial<Parameters<typeof isHealthy>[0]>, boolean])[] = [
    ['exactly at the limits for last contact and trailing logs', {}, true],
    ['failed', { status: 'failed' }, false],
    ['last contact too long ago', { lastContact: 201 }, false],
    ['in another term', { lastTerm: 2 }, false],
    ['too far behind', { lastIndex: 749 }, false],
  ]
  for (const [name, change, expected] of rows)
    t.equal(isHealthy({ ...well, ...change }, leader, defaultAutopilot), expected, name)
  t.equal(
    isHealthy({ status: 'alive', lastContact: undefined, lastTerm: 3, lastIndex: 1000 }, leader, defaultAutopilot),
    false,
    'never in contact',
  )
})

t.test('failure tolerance is the number of healthy voters beyond the quorum', async t => {
  const servers = (healthy: number, ill: number): { voter: boolean; healthy: boolean }[] => [
    ...Array.from({ length: healthy }, () => ({ voter: true, healthy: true })),
    ...Array.from({ length: ill }, () => ({ voter: true, healthy: false })),
    { voter: false, healthy: true },
  ]
  t.strictSame(
    [servers(1, 0), servers(2, 0), servers(3, 0), servers(2, 1), servers(5, 0), servers(1, 2)].map(failureTolerance),
    [0, 0, 1, 0, 2, 0],
  )
  t.strictSame([1, 2, 3, 4, 5].map(quorum), [1, 2, 2, 3, 3])
})

t.test(
  'autopilot can always remove a dead learner, but a dead voter only if a majority responds and minQuorum holds',
  async t => {
    const server = (id: string, kind: 'well' | 'dead' | 'silent' | 'dead learner'): RemovalCandidate => ({
      id,
      voter: kind !== 'dead learner',
      dead: kind.startsWith('dead'),
      responds: kind === 'well',
    })
    const rows: readonly (readonly [string, readonly RemovalCandidate[], number, readonly string[]])[] = [
      ['one dead voter of three', [server('a', 'well'), server('b', 'well'), server('c', 'dead')], 0, ['c']],
      ['one dead voter of two', [server('a', 'well'), server('b', 'dead')], 0, []],
      ['a removal would violate minQuorum', [server('a', 'well'), server('b', 'well'), server('c', 'dead')], 3, []],
      [
        'two dead voters of five',
        ['a', 'b', 'c'].map(id => server(id, 'well')).concat([server('d', 'dead'), server('e', 'dead')]),
        0,
        ['d', 'e'],
      ],
      [
        'no majority of the voters responds, so the dead voter stays',
        [server('a', 'well'), server('b', 'silent'), server('c', 'dead')],
        0,
        [],
      ],
      ['a dead learner, despite minQuorum', [server('a', 'well'), server('b', 'dead learner')], 3, ['b']],
      ['no server is dead', [server('a', 'well'), server('b', 'silent')], 0, []],
    ]
    for (const [name, servers, minQuorum, expected] of rows)
      t.strictSame(removableServers(servers, minQuorum), expected, name)
  },
)
