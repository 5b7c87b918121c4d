import t from 'tap'
import { TestServers } from './test-servers.js'
import { until } from '../../support/until.js'

t.test('two servers with bootstrap_expect 2 form a cluster once one joins the other', async t => {
  const servers = new TestServers(t)
  const one = await (await servers.make({ expect: 2 })).start()
  const two = await (await servers.make({ expect: 2 })).start()
  await Promise.all([one.formation.started, two.formation.started])
  t.strictSame(one.formation.leader, { address: '', isSelf: false })
  t.equal(one.formation.state.phase, 'waiting')
  // A join can time out on a busy machine, so retry it.
  t.equal(await until('the join succeeds', () => two.formation.join([one.address])), 1)
  await servers.waitForCluster([one, two])
  t.equal(servers.leader([one, two]), one, 'the server with the lowest ID has bootstrapped the cluster')
  await one.put('k', 'v')
  t.equal(await two.get('k'), 'v')
  const { servers: raft } = await two.formation.operator.raft()
  t.strictSame(
    raft.map(({ id, node, address, leader, voter }) => ({ id, node, address, leader, voter })),
    [
      { id: one.id, node: 's1', address: `${one.address}:8300`, leader: true, voter: true },
      { id: two.id, node: 's2', address: `${two.address}:8300`, leader: false, voter: true },
    ],
  )
  t.strictSame(
    two.formation
      .servers()
      .map(({ name }) => name)
      .sort(),
    ['s1', 's2'],
  )
  t.equal(two.formation.isReachable(one.id), true)
  const stats = await one.formation.stats()
  t.equal(stats.state, 'Leader')
  t.equal(stats.num_peers, '1')

  t.test('a third server joins the cluster through an existing member', async t => {
    const three = await (await servers.make({ expect: 2, startJoin: [two.address] })).start()
    await three.formation.started
    await servers.waitForCluster([one, two, three])
    t.equal(await three.get('k'), 'v')
    t.equal(three.persisted.cluster, one.persisted.cluster)
  })

  t.test('a server of another datacenter cannot join the cluster', async t => {
    const other = await (await servers.make({ datacenter: 'dc2' })).start()
    await t.rejects(other.formation.join([one.address]), {
      code: 'CLUSTER_JOIN_FAILED',
      message: `Failed to join ${one.address}: Member 's4' part of wrong datacenter 'dc2'`,
    })
    t.strictSame(
      one.formation
        .servers()
        .map(({ name }) => name)
        .sort(),
      ['s1', 's2', 's3'],
    )
    await other.stop()
  })

  t.test('a join between two existing clusters fails with an error that names both clusters', async t => {
    const alone = await (await servers.make({ expect: 1 })).start()
    await servers.waitForCluster([alone])
    const rejection: unknown = await alone.formation.join([one.address]).catch((error: unknown) => error)
    for (const part of [
      String(one.persisted.cluster),
      String(alone.persisted.cluster),
      'two clusters cannot become one',
    ])
      t.match(rejection, { code: 'CLUSTER_JOIN_FAILED', message: part })
    await alone.stop()
  })

  t.test('servers that restart in any order resume their cluster without a join', async t => {
    const all = servers.all.slice(0, 3)
    for (const server of all) await server.stop()
    for (const server of [...all].reverse()) await server.start({ startJoin: [] })
    await Promise.all(all.map(({ formation }) => formation.started))
    await servers.waitForCluster(all)
    t.equal(await until('the store is readable', () => two.get('k')), 'v')
  })
})

t.test('three servers started at once that join each other become one cluster', async t => {
  const servers = new TestServers(t)
  const all = [await servers.make({ expect: 3 }), await servers.make({ expect: 3 }), await servers.make({ expect: 3 })]
  const addresses = all.map(({ address }) => address)
  await Promise.all(
    all.map(server =>
      server.start({
        retryJoin: { addresses: ['cluster.test'], interval: 100, maxAttempts: 0 },
        resolve: () => Promise.resolve(addresses),
      }),
    ),
  )
  await servers.waitForCluster(all)
  t.equal(new Set(all.map(({ persisted }) => persisted.cluster)).size, 1)
})
