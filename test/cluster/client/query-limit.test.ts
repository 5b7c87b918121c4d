import t from 'tap'
import { remoteQueries } from '../../../src/cluster/client/remote-queries.js'
import { FakeClock } from '../../support/fake-clock.js'

void t.test('a flood of DNS lookups sends a limited number of prepared queries to the servers at once', async t => {
  const pool = { isDown: false, call: () => Promise.resolve({ found: false }) }
  const queries = remoteQueries({
    pool,
    nodeName: 'c1',
    token: () => '',
    mayUseCache: () => true,
    clock: new FakeClock(),
  })
  for (const round of ['first', 'second']) {
    const outcomes = await Promise.allSettled(
      Array.from({ length: 1100 }, () => queries.resolve('web', {} as never, 0)),
    )
    t.equal(outcomes.filter(({ status }) => status === 'fulfilled').length, 1024, round)
  }
})
