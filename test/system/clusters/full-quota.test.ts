import t, { type Test } from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster, startCluster } from '../../support/cluster.js'
import { mountSmallDisk } from '../../support/small-disk.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const quota = 64 * 1024 * 1024
const value = 'x'.repeat(500_000)
const web = { services: ['w1', 'w2'].map(id => ({ id, name: 'web', check: { ttl: '1h', status: 'passing' } })) }

const write = (agent: ClusterAgent, key: string, body: string) => agent.api(`/v1/kv/${key}`, { method: 'PUT', body })
const healthy = async (agent: ClusterAgent) => (await agent.get<unknown[]>('/v1/health/service/web?passing')).length
const problems = async (agent: ClusterAgent) =>
  (await agent.get<{ Code: string }[]>('/v1/agent/problems')).map(({ Code }) => Code)

/**
 * Writes keys until one is rejected and `isReported` holds. A compaction can make room for one more key at any time.
 * Returns the bytes written and the rejection.
 */
async function fill(agent: ClusterAgent, isReported: () => Promise<boolean>) {
  let count = 0
  const rejection = await until('the store is full', async () => {
    for (;;) {
      const response = await write(agent, `fill/${count}`, value)
      const body = await response.text()
      if (response.ok) count++
      else return (await agent.cli('ready')).code === 1 && (await isReported()) && { status: response.status, body }
    }
  })
  return { bytes: count * value.length, rejection }
}

/** Asserts that a drain and a failed check take effect, and that a deletion makes room again. */
async function checkFullStore(t: Test, agent: ClusterAgent, server: ClusterAgent): Promise<void> {
  t.match(await agent.cli('maint', '-enable', '-service=w1', '-min-healthy=1'), { code: 0 })
  await agent.put('/v1/agent/check/fail/service:w2')
  await until('both instances are out of service', async () => (await healthy(server)) === 0)
  await agent.api('/v1/kv/fill?recurse', { method: 'DELETE' })
  await until('the server is ready without another write', async () => (await server.cli('ready')).code === 0)
  await until('large writes are accepted again', async () => (await write(agent, 'after', value)).ok)
}

t.test("health, drains and deployments go on after an application has filled etcd's quota", async t => {
  const cluster = await startCluster(t, {
    servers: 2,
    clients: 1,
    conf: { 'etcd.json': { store: { etcd: { quota } } } },
  })
  const [server] = cluster.servers
  const [client] = cluster.clients
  if (server === undefined || client === undefined) throw new Error('no agents')
  client.write('web.json', web)
  await until('both instances are healthy', async () => (await healthy(server)) === 2)
  const { bytes, rejection } = await fill(client, async () => {
    const metrics = await (await server.api('/v1/agent/metrics?format=prometheus')).text()
    const { code, out } = await client.cli('status', '-ignore-earlier-failures')
    return /^consul_store_full 1$/m.test(metrics) && code === 0 && out.includes('etcd is full')
  })
  t.strictSame(rejection, { status: 503, body: 'etcd is rejecting writes: its database has reached its quota' })
  t.ok(bytes > 0.9 * quota && bytes < 1.5 * quota, `${bytes} bytes were written`)
  await checkFullStore(t, client, server)
  await until('the problems end', async () => !(await problems(server)).some(code => code.startsWith('etcd-')))
})

t.test("health and drains go on after an application has filled a single server's disk", async t => {
  const disk = temporaryDirectory(t)
  mountSmallDisk(t, disk, '24m')
  const server = await newCluster(t).add({ name: 's1', role: 'server', expect: 1, dataDir: disk })
  server.write('web.json', web)
  await server.start()
  await until('both instances are healthy', async () => (await healthy(server)) === 2)
  const { bytes, rejection } = await fill(server, async () => (await problems(server)).includes('store-unwritable'))
  t.match(rejection, { status: 503, body: /^no room to write to the store in / })
  t.ok(bytes > 20_000_000, `${bytes} bytes were written`)
  await checkFullStore(t, server, server)
})
