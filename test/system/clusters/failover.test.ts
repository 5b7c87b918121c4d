import path from 'node:path'
import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { startCluster } from '../../support/cluster.js'
import { startNetwork } from '../../support/net.js'
import { someOf } from '../../support/property-runs.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { Ledger, waitForAllAlive, followers } from './ledger.js'
import { readinessLevels } from './readiness-levels.js'

const waitForLevels = (agent: ClusterAgent, statuses: string): Promise<unknown> =>
  until(`${agent.name} reports readiness ${statuses}`, async () => (await readinessLevels(agent)).statuses === statuses)

t.test('a three-server cluster recovers from killed, paused and partitioned servers', async t => {
  const network = await startNetwork(t, 4)
  const cluster = await startCluster(t, {
    servers: 3,
    clients: 1,
    hosts: network.hosts,
    conf: { 'web.json': { service: { name: 'web', port: 80 } } },
  })
  const client = cluster.clients[0]
  if (client === undefined) throw new Error('no client')

  await t.test('writes continue while the leader is killed, paused or partitioned, and it then rejoins', async t => {
    const ledger = new Ledger()
    for (const agent of cluster.agents) await ledger.write(agent)
    await ledger.verify(t, cluster.agents)

    let leader = await cluster.leader()
    await leader.crash()
    for (const agent of [...followers(cluster, leader), client]) await ledger.write(agent)
    t.not(await cluster.leader(followers(cluster, leader)), leader)
    await cluster.waitForMembers(
      { ...Object.fromEntries(cluster.agents.map(agent => [agent.name, 'alive' as const])), [leader.name]: 'failed' },
      [client],
    )
    await leader.start()
    await waitForAllAlive(cluster)
    await ledger.verify(t, cluster.agents)

    leader = await cluster.leader()
    leader.pause()
    for (const agent of [...followers(cluster, leader), client]) await ledger.write(agent)
    leader.resume()
    await waitForAllAlive(cluster)
    await ledger.verify(t, cluster.agents)

    leader = await cluster.leader()
    const host = network.hosts.find(one => one.address === leader.address)
    if (host === undefined) throw new Error('no host')
    await network.partition(host)
    const remaining = followers(cluster, leader)
    await until('the cut-off leader is not ready', async () => (await leader.api('/v1/agent/ready')).status === 503)
    t.equal((await leader.api('/v1/agent/ready?level=serving')).status, 200)
    for (const agent of [...remaining, client]) await ledger.write(agent)
    for (const agent of [...remaining, client])
      await until(`${agent.name} is ready without it`, async () => (await agent.api('/v1/agent/ready')).status === 200)
    const file = path.join(temporaryDirectory(t), 'stale.snap')
    // Run concurrently, because each waits several seconds for a leader.
    const [consistent, peers, saved] = await Promise.all([
      leader.api('/v1/kv/ledger/0?consistent', { signal: AbortSignal.timeout(15_000) }).catch(() => undefined),
      leader.cli('operator', 'raft', 'list-peers'),
      leader.cli('snapshot', 'save', file),
    ])
    t.not(consistent?.status, 200, 'a cut-off server cannot serve a consistent read')
    for (const result of [peers, saved]) t.match(result, { code: 1, err: /No cluster leader/ })
    t.equal((await leader.api('/v1/kv/ledger/0?stale')).status, 200, 'it still serves a stale read')
    t.match((await leader.cli('operator', 'raft', 'list-peers', '-stale')).out, /^s1 [^]*^s2 [^]*^s3 .* follower /m)
    t.match(await leader.cli('snapshot', 'save', '-stale', file), { code: 0, out: /^Saved and verified snapshot/ })
    t.match(await leader.cli('snapshot', 'inspect', '-kvdetails', '-kvdepth=1', file), {
      code: 0,
      out: /^ ledger +\d/m,
    })
    // Its lease expires about now. Without this wait, it could fail after the check that all are alive.
    await cluster.waitForMembers(
      { ...Object.fromEntries(cluster.agents.map(agent => [agent.name, 'alive' as const])), [leader.name]: 'failed' },
      remaining,
    )
    await network.heal()
    await waitForAllAlive(cluster)
    await ledger.verify(t, cluster.agents)
  })

  await t.test(
    'without quorum, the last server serves DNS, is not writable and marks member statuses as unknown',
    async t => {
      for (const agent of cluster.agents) await waitForLevels(agent, '200 200 200')
      const metrics = await (await cluster.servers[0]?.api('/metrics'))?.text()
      t.match(metrics, /^consul_etcd_size_bytes \d{4,}$/m)
      t.strictSame(
        (await client.get<object[]>('/v1/agent/members')).filter(member => 'UnheardSince' in member),
        [],
      )
      for (const how of someOf(['pause', 'crash'])) {
        // The leader remains, so it has to notice that it has lost its followers.
        const remaining = await cluster.leader()
        const others = cluster.servers.filter(server => server !== remaining)
        for (const other of others) await other[how]()
        const names = others
          .map(({ name }) => name)
          .sort()
          .join(', ')
        await waitForLevels(remaining, '200 200 503')
        t.match(
          (await readinessLevels(remaining)).reason,
          /^there is no leader: a majority of the servers was last heard 20\S+Z; .*start the servers that are down/,
        )
        t.match(await remaining.cli('ready'), { code: 1, err: /^The agent is not ready: there is no leader/ })
        t.equal((await remaining.cli('ready', '-level=serving')).out, 'The agent is serving.\n')
        t.equal((await remaining.dig('web.service.consul')).answer.length > 0, true)
        await until('the member statuses are marked as unconfirmed', async () =>
          new RegExp(`^${names}, c1: not heard from since 20\\S+Z \\(no leader\\)$`, 'm').test(
            (await remaining.cli('members')).out,
          ),
        )
        const members =
          await remaining.get<{ readonly Name: string; readonly Status: number; readonly UnheardSince?: string }[]>(
            '/v1/agent/members',
          )
        t.strictSame(
          members
            .map(({ Name, Status, UnheardSince: since }) => [Name, Status, since !== undefined])
            .filter(([name]) => name === remaining.name),
          [[remaining.name, 1, false]],
        )
        t.match(await readinessLevels(client), { statuses: /^200 ... 503$/ }, 'the client agent is not writable')
        await until('the client agent marks the servers as unconfirmed', async () =>
          /^s1, s2, s3: not heard from since 20\S+Z/m.test((await client.cli('members')).out),
        )
        for (const other of others) await (how === 'pause' ? other.resume() : other.start())
        for (const agent of cluster.agents) await waitForLevels(agent, '200 200 200')
        t.notMatch((await remaining.cli('members')).out, 'not heard from')
      }
    },
  )
})
