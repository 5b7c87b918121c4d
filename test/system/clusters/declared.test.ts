import path from 'node:path'
import t, { type Test } from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster, startCluster } from '../../support/cluster.js'
import { startEtcd } from '../../support/etcd.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import {
  entriesOf,
  numbered,
  release,
  untilConflict,
  untilValues,
  valuesOf,
  writeStatus,
  type Entry,
  type Values,
} from './declared-servers.js'
import { transferLeader } from './transfer-leader.js'

type Agents = readonly [ClusterAgent, ClusterAgent, ClusterAgent, ClusterAgent]

/** Three servers that each have a directory with these files, and a client agent. */
async function declaring(t: Test, files: Values) {
  const cluster = await startCluster(t, { servers: 3, clients: 1 })
  const [s1, s2, s3, client] = cluster.agents as Agents
  for (const server of cluster.servers) release(server, files)
  return { cluster, s1, s2, s3, client, first: await untilValues(client, files) }
}

t.test('servers whose files differ neither flip nor delete keys through leader changes', async t => {
  const { cluster, s1, s2, s3, client, first } = await declaring(t, { a: '1', b: '1' })
  release(s1, { a: '2' })
  for (const server of cluster.servers) await untilConflict(server)
  for (const server of [s1, s2, s3, s1]) await transferLeader(server)
  t.strictSame(await entriesOf(client), first, 'after each server has led')
  t.match((await s2.cli('reload')).err, /"kv" differs from that of s1/)

  await s1.crash()
  await cluster.waitForMembers({ s1: 'failed', s2: 'alive', s3: 'alive', c1: 'alive' }, [s2, s3])
  t.strictSame(await entriesOf(client), first, 'after the leader with the newest files was killed')
  for (const server of [s2, s3]) release(server, { a: '3', c: '3' })
  const edited = await untilValues(client, { a: '3', c: '3' })

  await s1.start()
  await transferLeader(s1)
  await untilConflict(s1)
  t.equal((await s1.cli('ready', '-wait=60s')).code, 0)
  t.strictSame(await entriesOf(client), edited, 'after it has returned with its old files, and leads')
  release(s1, { a: '3', c: '3' })
  for (const server of cluster.servers) await untilConflict(server, false)
  t.strictSame(await entriesOf(client), edited)
})

t.test('a release wakes a blocking query once, and the files apply again after a snapshot restore', async t => {
  const { cluster, client, first } = await declaring(t, numbered(300, '1'))
  const snapshot = path.join(temporaryDirectory(t), 'snapshot')
  await client.put('/v1/kv/other', 'saved')
  t.equal((await client.cli('snapshot', 'save', snapshot)).code, 0)

  const index = (await client.api('/v1/kv/app/?recurse')).headers.get('x-consul-index') ?? ''
  const blocked = client.get<Entry[]>(`/v1/kv/app/?recurse&index=${index}&wait=50s`)
  const next = { ...numbered(300, '2'), new: '2' }
  for (const server of cluster.servers) release(server, next)
  const woken = await blocked
  t.strictSame(valuesOf(woken), next)
  t.equal(new Set(woken.map(({ ModifyIndex }) => ModifyIndex)).size, 1)
  for (const server of cluster.servers) await server.cli('reload')
  t.strictSame(await entriesOf(client), woken, 'no second write follows')

  const last = numbered(first.length - 1, '3')
  for (const server of cluster.servers) release(server, last)
  await untilValues(client, last)
  await client.put('/v1/kv/other', 'changed')
  t.match(await client.cli('snapshot', 'restore', snapshot), { code: 0 })
  await untilValues(client, last)
  t.equal((await client.cli('kv', 'get', 'other')).out, 'saved\n')
  t.equal(await writeStatus(client, 'k100000'), 409)
})

t.test('a client agent becomes ready only when the declared keys are written', async t => {
  const cluster = newCluster(t)
  for (const name of ['s1', 's2', 's3'])
    release(await cluster.add({ name, role: 'server', expect: 3 }), numbered(10_000, 'v'))
  const client = await cluster.add({ name: 'c1', role: 'client' })
  for (const agent of cluster.agents)
    agent.flags = ['-retry-interval=1s', ...cluster.servers.map(({ address }) => `-retry-join=${address}`)]
  await client.start()
  const ready = client.cli('ready', '-wait=4m')
  const started = Promise.all(cluster.servers.map(server => server.start()))
  t.match(await ready, { code: 0 })
  t.equal((await client.get<string[]>('/v1/kv/?keys')).length, 10_000)
  await started
})

t.test('a single server with declared keys grows into a cluster', async t => {
  const cluster = newCluster(t)
  const files = { a: '1', b: '1' }
  const add = async (name: string, expect: number): Promise<ClusterAgent> => {
    const server = await cluster.add({ name, role: 'server', expect })
    release(server, files)
    return server
  }
  const first = await (await add('s1', 1)).start()
  await untilValues(first, files)
  await first.put('/v1/kv/app/mine', 'api')
  await first.stop()

  first.expect = 3
  const others = [await add('s2', 3), await add('s3', 3)] as const
  for (const server of others) server.flags = [`-retry-join=${first.address}`, '-retry-interval=1s']
  await Promise.all(cluster.servers.map(server => server.start()))
  for (const server of cluster.servers) {
    t.match(await server.cli('ready', '-wait=4m'), { code: 0 })
    t.strictSame(valuesOf(await entriesOf(server)), { ...files, mine: 'api' })
    t.equal(await writeStatus(server, 'a'), 409)
    t.match(await server.get('/v1/query'), { length: 1, 0: { Name: 'db' } })
  }
  for (const server of cluster.servers) release(server, { a: '2' })
  await untilValues(others[0], { a: '2', mine: 'api' })
})

t.test('declared keys are written to an external etcd that allows 128 operations in a transaction', async t => {
  const { endpoint } = await startEtcd(t)
  const cluster = newCluster(t)
  const conf = { 'store.json': { store: { etcd: { endpoints: [endpoint] } } } }
  for (const name of ['s1', 's2']) release(await cluster.add({ name, role: 'server', conf }), numbered(1000, '1'))
  await Promise.all(cluster.servers.map(server => server.start()))
  for (const server of cluster.servers) {
    t.match(await server.cli('ready', '-wait=4m'), { code: 0 })
    t.strictSame(valuesOf(await entriesOf(server)), numbered(1000, '1'))
  }
  for (const server of cluster.servers) release(server, numbered(500, '2'))
  for (const server of cluster.servers) {
    await untilValues(server, numbered(500, '2'))
    await untilConflict(server, false)
    t.notMatch(await (await server.api('/v1/agent/problems')).text(), 'declared-')
  }
})
