import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster } from '../../support/cluster.js'
import { copyLiveDirectory } from '../../support/copy-live-directory.js'
import { startNetwork } from '../../support/net.js'
import { until } from '../../support/until.js'

const root = '11111111-2222-4333-8444-555555555555'
const shared = { encrypt: Buffer.alloc(32, 7).toString('base64'), performance: { leave_drain_time: '0s' } }
const acl = (tokens: object) => ({ enabled: true, default_policy: 'deny', tokens: { default: root, ...tokens } })
const idOf = (agent: ClusterAgent): string => fs.readFileSync(path.join(agent.dataDir, 'node-id'), 'utf8')

async function instances(agent: ClusterAgent, service: string): Promise<string> {
  const entries = await agent.get<{ Node: { Node: string; Address: string } }[]>(
    `/v1/health/service/${service}?passing`,
  )
  return entries.map(({ Node }) => `${Node.Node} ${Node.Address}`).join()
}

void t.test(
  'clones of a running client agent become nodes of their own or are rejected, and never affect it',
  async t => {
    const cluster = newCluster(t)
    const conf = { 'a.json': { ...shared, acl: acl({ initial_management: root, agent: root }) } }
    const server = await (await cluster.add({ name: 's1', role: 'server', expect: 1, conf })).start()
    await cluster.leader()
    const add = async (name: string, role: 'client' | 'unconfigured', settings: object = {}) => {
      const body = { NodeIdentities: [{ NodeName: name, Datacenter: 'dc1' }] }
      const { SecretID: agent } = JSON.parse(await server.put('/v1/acl/token', body)) as { SecretID: string }
      return cluster.add({ name, role, conf: { 'a.json': { ...shared, acl: acl({ agent }), ...settings } } })
    }
    const original = await (await add('original', 'client', { retry_join: [server.address] })).start()
    await until(
      'the agent has joined',
      async () => (await original.put('/v1/agent/service/register', { Name: 'web' })) === '',
    )
    await until('the session exists', () => original.put('/v1/session/create'))
    const id = idOf(original)

    // It has neither retry_join nor a key of its own.
    const copy = await add('copy', 'client', { encrypt: undefined })
    copyLiveDirectory(original.dataDir, copy.dataDir)
    await copy.start().catch(() => undefined)
    await until('the copy is a node', async () => (await server.get('/v1/catalog/node/copy')) !== null)
    t.not(idOf(copy), id)
    t.strictSame(await until('the copy serves', () => copy.get('/v1/agent/services')), {})
    t.match(fs.readFileSync(path.join(copy.dataDir, `inherited-${id}.json`), 'utf8'), 'service web')

    const packaged = await add('packaged', 'unconfigured', { acl: acl({ initial_management: root, agent: root }) })
    fs.mkdirSync(packaged.dataDir)
    fs.writeFileSync(path.join(packaged.dataDir, 'node-id'), id)
    await packaged.start()
    await until('the service is registered', () =>
      packaged.put('/v1/agent/service/register', { Name: 'own' }).then(() => true),
    )
    t.equal((await packaged.cli('join', server.address)).code, 0)
    await until(
      'its own registration stays',
      async () => (await instances(server, 'own')) === `packaged ${packaged.address}`,
    )

    const pinned = await (await add('pinned', 'client', { node_id: id, retry_join: [server.address] })).start()
    await until('the problem names the original', async () =>
      JSON.stringify(await pinned.get('/v1/agent/problems')).includes(
        `belongs to original, which is running at ${original.address}`,
      ),
    )
    t.equal(await pinned.stop(), 0)

    t.equal(await instances(server, 'web'), `original ${original.address}`)
    t.equal((await server.get<unknown[]>('/v1/session/node/original')).length, 1)
  },
)

void t.test('a server that chose its address follows a change, and so does its Raft membership', async t => {
  const network = await startNetwork(t, 3)
  const cluster = newCluster(t)
  const conf = {
    'a.json': { ...shared, retry_join: network.hosts.map(({ address }) => address), service: { name: 'web' } },
  }
  const flags = ['-bind={{ GetInterfaceIP "eth0" }}', '-client=0.0.0.0']
  for (const [at, host] of network.hosts.entries())
    await (await cluster.add({ name: `s${at + 1}`, role: 'server', expect: 3, host, conf, flags })).start()
  const voters = async (agent: ClusterAgent) =>
    (
      await agent.get<{ Servers: { Address: string; Voter: boolean }[] }>('/v1/operator/raft/configuration')
    ).Servers.flatMap(({ Address, Voter }) => (Voter ? Address : []))
  const leader = await cluster.leader()
  await until('all vote', async () => (await voters(leader)).length === 3)
  const [host] = network.hosts.filter(({ address }) => address === leader.address)
  if (host === undefined) throw new Error('the leader has no host')
  leader.host = await network.readdress(host)
  await until('the new address votes', async () => (await voters(leader)).includes(`${leader.address}:8300`))
  await until('its service has the new address', async () => (await instances(leader, 'web')).includes(leader.address))
  t.equal(await leader.put('/v1/kv/a', '1'), 'true')
  t.equal((await voters(leader)).length, 3)
})
