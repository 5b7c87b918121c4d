import t from 'tap'
import { renewAtLeader } from '../../../src/cluster/membership/session-renewals.js'
import type { RpcClient } from '../../../src/cluster/rpc/index.js'
import { seconds } from '../../../src/lib/time/duration.js'
import { FakeClock } from '../../support/fake-clock.js'

/** Starts a renewal while there is no leader. The leader `down` does not respond. */
function renew() {
  const clock = new FakeClock()
  const cluster = { leader: '', renewedAt: [] as string[] }
  const call = (address: string) =>
    address === 'down' ? Promise.reject(new Error('unreachable')) : Promise.resolve(cluster.renewedAt.push(address))
  const done = renewAtLeader('s', {
    isLeader: () => cluster.leader === 'self',
    renewLocally: () => cluster.renewedAt.push('locally'),
    leaderAddress: () => cluster.leader,
    client: { call } as unknown as RpcClient,
    holdTimeout: seconds(7),
    clock,
  })
  return { clock, cluster, done }
}

t.test('a session renewal waits out a leader election, and is recorded by the new leader', async t => {
  for (const [leader, renewedAt] of [
    ['s2', 's2'],
    ['self', 'locally'],
  ] as const) {
    const { clock, cluster, done } = renew()
    await clock.advance(3000)
    cluster.leader = 'down'
    await clock.advance(3700)
    cluster.leader = leader
    await clock.advance(200)
    await done
    t.strictSame(cluster.renewedAt, [renewedAt])
  }
})

t.test('a session renewal that reaches no leader within the hold timeout fails', async t => {
  const { clock, cluster, done } = renew()
  cluster.leader = 'down'
  const rejected = t.rejects(done, { code: 'STORE_NO_LEADER', cause: { message: 'unreachable' } })
  await clock.advance(7000)
  await rejected
})
