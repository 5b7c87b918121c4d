import t from 'tap'
import { startCluster } from '../../support/cluster.js'
import { until } from '../../support/until.js'

interface Check {
  readonly CheckID: string
  readonly Status: string
  readonly Output: string
}

t.test('member statuses track agents that stop, crash, pause, leave and rejoin', async t => {
  const cluster = await startCluster(t, {
    servers: 3,
    clients: 2,
    conf: { 'web.json': { service: { name: 'web', port: 80 } } },
  })

  await t.test(
    'a stopped server is marked as failed, or as left with leave_on_terminate, and can return with -rejoin',
    async t => {
      const [first, , third] = cluster.servers
      const [client] = cluster.clients
      if (first === undefined || third === undefined || client === undefined) throw new Error('no agents')

      const info = (await third.cli('info')).out
      for (const line of [
        'known_datacenters = 1',
        'leader = (true|false)',
        'leader_addr = 127\\.[.\\d]+:8300',
        'server = true',
        'bootstrap = false',
        'term = \\d+',
        'commit_index = [1-9]\\d*',
        'applied_index = \\d+',
        'last_log_index = \\d+',
        'last_log_term = \\d+',
        'num_peers = 2',
        'fsm_pending = \\d+',
        'last_contact = .+',
        'last_snapshot_index = \\d+',
        'last_snapshot_term = \\d+',
        'latest_configuration_index = \\d+',
        'latest_configuration = \\[(\\{Suffrage:Voter ID:\\S+ Address:[.\\d]+:8300\\} ?){3}\\]',
        'protocol_version = 3',
        'state = (Leader|Follower)',
        'members = 5',
        'failed = 0',
        'left = 0',
        'encrypted = false',
        'event_time = \\d+',
        'check_monitors = 0',
        'services = 1',
        'cpu_count = \\d+',
        'max_procs = \\d+',
        'goroutines = \\d+',
        'arch = \\w+',
        'acl = disabled',
        'version = .+',
        'prerelease = ',
        'revision = ',
      ])
        t.match(info, new RegExp(`^\\t${line}$`, 'm'))
      const ofClient = (await client.cli('info')).out
      for (const line of ['known_servers = 3', 'server = false', 'acl = disabled', 'members = 5'])
        t.match(ofClient, new RegExp(`^\\t${line}$`, 'm'))
      t.notMatch(ofClient, /^(raft|serf_wan):/m)

      t.equal(await third.stop('SIGTERM'), 1)
      await cluster.waitForMembers({ s1: 'alive', s2: 'alive', s3: 'failed', c1: 'alive', c2: 'alive' }, [first])
      for (const [agent, node, old, now] of [
        [first, 's3', 'alive', 'failed'],
        [client, 's3', 'alive', 'failed'],
      ] as const) {
        await until(
          `${agent.name} logs the status change`,
          () =>
            agent.output.includes(`the status of a member has changed: node=${node} `)
            && new RegExp(`status of a member has changed: node=${node} .*old=${old} new=${now} reason=`).test(
              agent.output,
            ),
        )
      }
      t.match(first.output, /the leader has changed: node=s\d old="" new=127\.\S+:8300 reason=/)
      third.write('leave.json', { leave_on_terminate: true, performance: { leave_drain_time: '0s' } })
      await third.start()
      await cluster.waitForMembers({ s1: 'alive', s2: 'alive', s3: 'alive', c1: 'alive', c2: 'alive' }, [first])
      t.equal(await third.stop('SIGTERM'), 0)
      await cluster.waitForMembers({ s1: 'alive', s2: 'alive', s3: 'left', c1: 'alive', c2: 'alive' }, [first])
      // It rejoins through the persisted member list, without a join address.
      third.flags = ['-rejoin']
      await third.start()
      await cluster.waitForMembers({ s1: 'alive', s2: 'alive', s3: 'alive', c1: 'alive', c2: 'alive' }, [first])
    },
  )

  await t.test(
    'a crashed or paused client agent is marked as failed and recovers, and an agent that leaves is deregistered',
    async t => {
      const [one, two] = cluster.clients
      const [server] = cluster.servers
      if (one === undefined || two === undefined || server === undefined) throw new Error('no agents')
      const serfHealth = async (node: string): Promise<Check | undefined> =>
        (await server.get<Check[]>(`/v1/health/node/${node}`)).find(check => check.CheckID === 'serfHealth')
      const passing = async (): Promise<number> =>
        (await server.get<unknown[]>('/v1/health/service/web?passing')).length
      await until('all five instances pass', async () => (await passing()) === 5)

      await one.crash()
      two.pause()
      for (const node of ['c1', 'c2'])
        await until(`${node} has failed`, async () => (await serfHealth(node))?.Status === 'critical')
      t.equal((await serfHealth('c1'))?.Output, 'Agent not live or unreachable')
      t.equal(await passing(), 3)
      t.equal((await server.dig('web.service.consul')).answer.length, 3)
      t.match((await server.cli('members')).out, /^c1 .* failed /m)
      two.resume()
      await until('c2 recovers by itself', async () => (await serfHealth('c2'))?.Status === 'passing')
      t.equal((await serfHealth('c2'))?.Output, 'Agent alive and reachable')
      await until('the service of c2 passes', async () => (await passing()) === 4)

      await one.start()
      await until('all five instances pass again', async () => (await passing()) === 5)
      t.equal(await one.stop('SIGINT'), 0, 'a client leaves when it is interrupted')
      // Not /v1/catalog/node/c1, which also finds a node whose random ID starts with "c1".
      await until('c1 is removed from the catalog', async () =>
        (await server.get<{ Node: string }[]>('/v1/catalog/nodes')).every(({ Node }) => Node !== 'c1'),
      )
      t.match((await server.cli('members')).out, /^c1 .* left /m)

      await two.crash()
      await until('c2 has failed', async () => (await serfHealth('c2'))?.Status === 'critical')
      t.equal((await server.cli('force-leave', 'c2')).code, 0)
      await cluster.waitForMembers({ s1: 'alive', s2: 'alive', s3: 'alive', c1: 'left', c2: 'left' }, cluster.servers)
      t.equal((await server.cli('force-leave', '-prune', 'c2')).code, 0)
      await cluster.waitForMembers({ s1: 'alive', s2: 'alive', s3: 'alive', c1: 'left' }, cluster.servers)
      t.match((await server.cli('force-leave', 'nobody')).err, /No node found with name 'nobody'/)
    },
  )
})
