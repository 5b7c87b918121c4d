import t from 'tap'
import { replicateFromPrimary } from '../../../src/acl/replication/index.js'
import { updateReplicationState } from '../../../src/acl/replication/replicate.js'
import { replicationProblems } from '../../../src/app/problems/server-problems.js'
import { unrestrictedCaller } from '../../../src/policy/index.js'
import { openCatalog } from '../../catalog/samples.js'
import { FakeClock } from '../../support/fake-clock.js'
import { until } from '../../support/until.js'

void t.test('ACL replication retries an unreachable primary with a backoff of up to five seconds', async t => {
  const { catalog } = await openCatalog(t)
  const clock = new FakeClock()
  const closed = new AbortController()
  const attempts: number[] = []
  const running = replicateFromPrimary(
    {
      catalog,
      clock,
      source: 'dc1',
      kinds: ['tokens'],
      request: () => {
        attempts.push(clock.monotonic() / 1000)
        return Promise.resolve(undefined)
      },
      onReplicated: () => undefined,
      onError: () => undefined,
    },
    closed.signal,
  )
  for (let seconds = 0; seconds < 25; seconds++) {
    await until('the replicator waits to retry', () => clock.pending === 1)
    await clock.advance(1000)
  }
  closed.abort()
  await running
  t.strictSame(attempts, [0, 1, 3, 7, 12, 17, 22])
})

void t.test('the last round of ACL replication decides whether it fails, even if its clock is behind', async t => {
  const { catalog } = await openCatalog(t)
  const problems: number[] = []
  for (const update of [{ lastSuccess: 9000 }, { lastError: 5000 }, { lastSuccess: 1000 }]) {
    await catalog.execute(updateReplicationState('dc1', update))
    problems.push(replicationProblems(catalog, 'dc1')(unrestrictedCaller).length)
  }
  t.strictSame(problems, [0, 1, 0])
})
