import t from 'tap'
import { hashProblems } from '../../../src/app/problems/hash-problems.js'
import { unrestrictedCaller } from '../../../src/policy/index.js'
import { callerAllowed } from '../../support/caller.js'

const servers = (...names: readonly string[]) => names.map(node => ({ id: node, node }))

void t.test('the remedy for different etcd data depends on whether a majority exists or can exist', async t => {
  const cases = [
    [{ suspects: servers('s3'), majority: servers('s1', 's2'), voterCount: 3 }, 's3', /remove-peer -id=s3/],
    [{ suspects: servers('s1', 's2'), majority: [], voterCount: 3 }, 's1, s2', /start the servers that are down/],
    [{ suspects: servers('s1', 's2'), majority: [], voterCount: 2 }, 's1, s2', /peers\.json/],
  ] as const
  for (const [difference, subject, remedy] of cases) {
    const source = hashProblems(() => difference)
    t.match(source(unrestrictedCaller), [{ code: 'etcd-data-differs', subject, remedy }])
    t.notMatch(JSON.stringify(source(callerAllowed())), /s\d/, 'the names need node:read')
  }
})

void t.test('a server that knows of its damage lists it once, also before and without a conclusive round', async t => {
  const [self] = servers('s3')
  const differences = [
    undefined,
    { suspects: servers('s3'), majority: servers('s1', 's2'), voterCount: 3 },
    { suspects: servers('s1', 's3'), majority: [], voterCount: 3 },
  ]
  for (const difference of differences)
    t.strictSame(
      hashProblems(() => difference, self)(unrestrictedCaller).map(({ subject }) => subject),
      ['s3'],
    )
})
