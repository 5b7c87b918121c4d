// @requires root etcd dig
import assert from 'node:assert'
import { randomBytes } from 'node:crypto'
import t, { type Test } from 'tap'
import { hostPort } from '../../../src/lib/net/host-port.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster } from '../../support/cluster.js'
import { digAt } from '../../support/dig.js'
import { Network, type Host } from '../../support/net.js'
import { until } from '../../support/until.js'

interface Machine {
  /** Has the advertised address. */
  readonly host: Host
  /** Every address at which clients must reach the agent. */
  readonly addresses: readonly string[]
}

/** Starts three servers, a client agent and a second datacenter, all on wildcards as in the Kubernetes manifest. */
async function startAgents(t: Test, machines: readonly Machine[], settings: object) {
  const cluster = newCluster(t)
  const other = newCluster(t)
  const servers = machines.slice(0, 3).map(({ host }) => host.address)
  const agents: ClusterAgent[] = []
  for (const [i, name] of ['s1', 's2', 's3', 'c1', 'far'].entries()) {
    const { host } = machines[i] ?? assert.fail()
    const isFar = name === 'far'
    agents.push(
      await (isFar ? other : cluster).add({
        name,
        host,
        ...(name === 'c1' ? { role: 'client' } : { role: 'server', expect: isFar ? 1 : 3 }),
        flags: ['-bind=0.0.0.0', '-client=0.0.0.0', `-advertise=${host.address}`],
        conf: {
          'settings.json': { ...settings, retry_interval: '1s', retry_interval_wan: '1s' },
          'join.json': isFar ? { datacenter: 'dc2', retry_join_wan: servers } : { retry_join: servers },
        },
      }),
    )
  }
  await Promise.all(agents.map(agent => agent.start()))
  return { cluster, agents }
}

async function smokeTest(t: Test, machines: readonly Machine[], settings: object): Promise<void> {
  const { cluster, agents } = await startAgents(t, machines, settings)
  const client = agents[3] ?? assert.fail()
  const far = agents[4] ?? assert.fail()
  const everyone = { s1: 'alive', s2: 'alive', s3: 'alive', c1: 'alive' } as const
  const isHealthy = async (): Promise<void> => {
    await cluster.waitForMembers(everyone)
    await until('there are three voters', async () => (await client.get<unknown[]>('/v1/status/peers')).length === 3)
    for (const agent of agents)
      await until(`${agent.name} has no problems`, async () => {
        assert.deepStrictEqual(await agent.get('/v1/agent/problems'), [])
        return true
      })
  }
  await isHealthy()

  const check = { http: `${client.url}/v1/agent/self`, interval: '1s' }
  client.write('web.json', { service: { name: 'web', port: 8500, check } })
  const type = client.address.includes(':') ? 'AAAA' : 'A'
  const isResolved = async (address: string, transport = '+notcp'): Promise<boolean> =>
    (await digAt(address, 8600, 'web.service.dc1.consul', type, transport)).answer.join()
    === `web.service.dc1.consul. 0 IN ${type} ${client.address}`
  for (const address of machines.flatMap(({ addresses }) => addresses)) {
    for (const transport of ['+notcp', '+tcp'])
      await until(`${address} resolves web with ${transport}`, () => isResolved(address, transport))
    t.equal((await fetch(`http://${hostPort(address, 8500)}/v1/status/leader`)).status, 200, address)
  }
  t.match((await client.cli('members')).out, hostPort(client.address, 8301))
  t.match(await client.cli('lock', 'job', 'echo locked'), { code: 0, out: /^locked$/m })
  await far.put('/v1/kv/color?dc=dc1', 'green')

  const leader = await cluster.leader()
  await leader.crash()
  await until('a write succeeds without the leader', () => client.put('/v1/kv/shape', 'round'))
  await leader.start()
  await isHealthy()
  t.strictSame(await leader.get('/v1/kv/?keys'), ['color', 'shape'])

  await client.stop('SIGKILL')
  await cluster.waitForMembers({ ...everyone, c1: 'failed' }, cluster.servers)
  await until('web has left DNS', async () => !(await isResolved(leader.address)))
  await client.start()
  await until('web is back in DNS', () => isResolved(leader.address))
  t.match(await client.cli('leave'), { code: 0 })
  await cluster.waitForMembers({ ...everyone, c1: 'left' }, cluster.servers)
  for (const agent of agents) t.notMatch(agent.output, '::ffff:', `${agent.name} logs no IPv4-mapped address`)
}

const layouts: Readonly<Record<string, (network: Network, host: Host) => Promise<Machine>>> = {
  'on IPv6 alone': async (network, host) => {
    const second = await network.addAddress(host, 6)
    await network.removeAddress(host)
    return { host: second, addresses: [second.address] }
  },
  // The kernel sends from the first address, and the agent advertises the second.
  'on machines with two IPv4 addresses': async (network, host) => {
    const second = await network.addAddress(host, 4)
    return { host: second, addresses: [host.address, second.address] }
  },
  'on machines with an IPv4 address and two IPv6 addresses': async (network, host) => {
    const second = await network.addAddress(host, 6)
    const third = await network.addAddress(host, 6)
    return { host: second, addresses: [host.address, second.address, third.address] }
  },
}

for (const [layout, configure] of Object.entries(layouts))
  for (const settings of [{}, { encrypt: randomBytes(32).toString('base64') }])
    t.test(`a cluster ${'encrypt' in settings ? 'with' : 'without'} encryption works ${layout}`, async t => {
      const network = await Network.open(5)
      t.teardown(() => network.close())
      const machines: Machine[] = []
      for (const host of network.hosts) machines.push(await configure(network, host))
      await smokeTest(t, machines, settings)
    })

t.test(
  'servers on a wildcard restart with new IPv6 addresses while their machines still have the old ones',
  async t => {
    const network = await Network.open(3)
    t.teardown(() => network.close())
    const cluster = newCluster(t)
    for (const [i, host] of network.hosts.entries())
      await cluster.add({ name: `s${i + 1}`, host, role: 'server', expect: 3 })
    for (const key of ['first', 'second']) {
      for (const [i, server] of cluster.servers.entries())
        server.host = await network.addAddress(network.hosts[i] ?? assert.fail(), 6)
      const join = cluster.servers.map(({ address }) => `-retry-join=${address}`)
      for (const server of cluster.servers)
        server.flags = ['-bind=0.0.0.0', `-advertise=${server.address}`, '-retry-interval=1s', ...join]
      await Promise.all(cluster.servers.map(server => server.start()))
      await cluster.waitForMembers({ s1: 'alive', s2: 'alive', s3: 'alive' })
      const leader = await cluster.leader()
      await until('a write succeeds', () => leader.put(`/v1/kv/${key}`, ''))
      t.strictSame(await leader.get('/v1/kv/?keys'), [...new Set(['first', key])])
      await Promise.all(cluster.servers.map(server => server.crash()))
    }
  },
)
