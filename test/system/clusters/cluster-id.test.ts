import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { newCluster } from '../../support/cluster.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { until } from '../../support/until.js'
import { startSingleServer } from './single-server.js'

const web = { 'web.json': { service: { name: 'web', port: 80 } } }

const problemsOf = async (agent: ClusterAgent): Promise<readonly string[]> =>
  (await agent.get<{ Code: string }[]>('/v1/agent/problems')).map(({ Code }) => Code)
const instancesAt = async (agent: ClusterAgent): Promise<number> =>
  (await agent.get<unknown[]>('/v1/health/service/web?passing')).length
const idOf = (server: ClusterAgent): string => fs.readFileSync(path.join(server.dataDir, 'cluster-id'), 'utf8')

async function wipe(server: ClusterAgent): Promise<void> {
  await server.crash()
  fs.rmSync(server.dataDir, { recursive: true })
  await server.start()
}

t.test('a client agent finds a new server through a member, and stays in its cluster until a restore', async t => {
  const { cluster, server: first } = await startSingleServer(t)
  const flags = [`-retry-join=${first.address}`]
  const member = await (await cluster.add({ name: 'c1', role: 'client', flags, conf: web })).start()
  const client = await (await cluster.add({ name: 'c2', role: 'client', flags, conf: web })).start()
  await until('the client agent remembers the member', () =>
    fs.readFileSync(path.join(client.dataDir, 'known-addresses.json'), 'utf8').includes(`"${member.address}:`),
  )
  await client.crash()
  const id = idOf(first)

  const second = await (await cluster.add({ name: 's2', role: 'server', flags })).start()
  await until('both servers vote', async () => (await first.get<string[]>('/v1/status/peers')).length === 2)
  await cluster.waitForMembers({ s1: 'alive', s2: 'alive', c1: 'alive' }, [second])
  // The member usually has had no heartbeat response that names the second server.
  await first.cli('leave')
  await until('the first server has exited', () => !first.running)
  t.equal(idOf(second), id, 'the ID survives the move to etcd')
  await client.start()
  await until('the client agent is back', async () => (await instancesAt(second)) === 2)
  await cluster.waitForMembers({ s1: 'left', s2: 'alive', c1: 'alive', c2: 'alive' }, [client])

  const snapshot = path.join(second.conf, '..', 'backup.snap')
  t.equal((await second.cli('snapshot', 'save', snapshot)).code, 0)
  Object.assign(second, { flags: [], expect: 1 })
  await wipe(second)
  await until('the address is reported', async () => (await problemsOf(client)).includes('cluster-mismatch'))
  t.equal(await instancesAt(second), 0)
  t.equal((await second.cli('snapshot', 'restore', snapshot)).code, 0)
  await until('the client agent has no problem', async () => (await problemsOf(client)).length === 0)
  await until('the server has the ID of the snapshot', () => idOf(second) === id)
})

t.test('after its server is wiped, a client agent rejoins, and retains its DNS data and files for 30 s', async t => {
  const { cluster, server } = await startSingleServer(t)
  const flags = [`-retry-join=${server.address}`]
  const lost = await (await cluster.add({ name: 'c1', role: 'client', flags, conf: web })).start()
  const client = await (await cluster.add({ name: 'c2', role: 'client' })).start()
  t.equal((await client.cli('join', server.address)).code, 0)
  const destination = path.join(client.conf, '..', 'rendered')
  client.write('template.json', { template: { contents: '{{len (service "web")}}', destination } })
  const seen = async (): Promise<string> =>
    `${(await client.dig('web.service.consul')).answer.length} ${fs.readFileSync(destination, 'utf8')}`
  await until('the service is seen', async () => (await seen()) === '1 1')

  await lost.crash()
  await wipe(server)
  await until('the agent has rejoined', async () => (await server.get<unknown[]>('/v1/agent/members')).length === 2)
  const movedAt = performance.now()
  t.ok((await problemsOf(client)).includes('cluster-changed'))
  const createSession = async () => (await client.api('/v1/session/create', { method: 'PUT' })).status
  t.equal(await createSession(), 503, 'a program may still hold a lock of the lost cluster')
  await until('the data changes', async () => (await seen()) !== '1 1', 60_000)
  t.equal(await createSession(), 200)
  t.ok(performance.now() - movedAt >= 30_000)
  await until('the new data applies', async () => (await seen()) === '0 0')
})

t.test('a server without a role stores a cluster ID only once it has another member', async t => {
  const cluster = newCluster(t)
  const server = await (await cluster.add({ name: 'packaged', role: 'unconfigured' })).start()
  const snapshot = path.join(server.conf, '..', 'backup.snap')
  const hasId = async (): Promise<boolean> => {
    await server.cli('snapshot', 'save', snapshot)
    return (await server.cli('snapshot', 'inspect', snapshot)).out.includes('SystemMetadata')
  }
  t.equal(await hasId(), false)
  await (await cluster.add({ name: 'c1', role: 'client', flags: [`-retry-join=${server.address}`] })).start()
  await until('the ID is stored', hasId)
})

t.test('a server skips a datacenter that was wiped, until it is restored from its snapshot', async t => {
  const { cluster, server } = await startSingleServer(t)
  const remote = await (await cluster.add({ name: 'r1', role: 'unconfigured', flags: ['-datacenter=dc2'] })).start()
  const readsRemote = async (): Promise<boolean> => (await server.cli('kv', 'get', '-datacenter=dc2', 'a')).code === 0
  await remote.cli('kv', 'put', 'a', '1')
  t.equal((await server.cli('join', '-wan', remote.address)).code, 0)
  await until('the server without a role has stored its ID', () => idOf(remote) !== '')
  const snapshot = path.join(remote.conf, '..', 'backup.snap')
  t.equal((await remote.cli('snapshot', 'save', snapshot)).code, 0)

  await server.crash()
  await wipe(remote)
  await remote.cli('kv', 'put', 'a', '2')
  await server.start()
  await until('the address is reported', async () => (await problemsOf(server)).includes('cluster-mismatch'))
  t.equal(await readsRemote(), false)
  t.strictSame(await remote.get('/v1/catalog/datacenters'), ['dc2'])

  t.equal((await remote.cli('snapshot', 'restore', snapshot)).code, 0)
  await until('the datacenter is back', readsRemote)
  await until(
    'the next handshake ends the problem',
    async () => !(await problemsOf(server)).includes('cluster-mismatch'),
  )
})

t.test('a join on a server moves a client agent of another cluster that has lost its servers', async t => {
  const { cluster, server: lost } = await startSingleServer(t)
  const client = await (await cluster.add({ name: 'c1', role: 'client', conf: web })).start()
  await until('the first server has joined the agent', async () => (await lost.cli('join', client.address)).code === 0)
  await until('the service is registered', async () => (await instancesAt(lost)) === 1)
  const first = await (await cluster.add({ name: 's2', role: 'server', expect: 1 })).start()
  await (await cluster.add({ name: 's3', role: 'server', flags: [`-retry-join=${first.address}`] })).start()
  await until('both servers vote', async () => (await first.get<string[]>('/v1/status/peers')).length === 2)
  await lost.crash()
  await until('the agent has no servers', async () => (await problemsOf(client)).includes('no-servers'))
  await until('the service has moved', async () => {
    await first.cli('join', client.address)
    return (await instancesAt(first)) === 1
  })
  t.ok((await problemsOf(client)).includes('cluster-changed'))
})
