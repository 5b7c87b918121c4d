import t from 'tap'
import { entriesOf, release, untilConflict, untilValues, writeStatus } from '../system/clusters/declared-servers.js'
import { transferLeader } from '../system/clusters/transfer-leader.js'
import type { ClusterAgent } from '../support/cluster-agent.js'
import { newCluster } from '../support/cluster.js'
import { until } from '../support/until.js'
import { buildRelease } from './build-release.js'
import { releases } from './releases.js'

t.test('a cluster with a server of 0.2.0 loses no declared or written data, whichever server leads', async t => {
  const cluster = newCluster(t)
  const command = [process.execPath, await buildRelease(releases[2])] as const
  for (const name of ['s1', 's2', 's3']) await cluster.add({ name, role: 'server', expect: 3, command })
  await cluster.add({ name: 'c1', role: 'client' })
  for (const agent of cluster.agents)
    agent.flags = ['-retry-interval=1s', ...cluster.servers.map(({ address }) => `-retry-join=${address}`)]
  await Promise.all(cluster.agents.map(agent => agent.start()))
  const [s1, s2, old, client] = cluster.agents as [ClusterAgent, ClusterAgent, ClusterAgent, ClusterAgent]
  const untilVoters = (server: ClusterAgent) =>
    until('all servers vote', async () => (await server.get<string[]>('/v1/status/peers')).length === 3)
  await untilVoters(old)
  await until('a key is written', () => old.put('/v1/kv/app/mine', 'api'))
  await old.api('/v1/query', { method: 'POST', body: JSON.stringify({ Name: 'mine', Service: { Service: 'web' } }) })
  await until('a new client agent finds no origins on old servers', async () => {
    const { code, out } = await client.cli('kv', 'sync', '-plan', 'conf.example', 'app/')
    return code === 2 && out.includes('Plan:')
  })
  const upgrade = async (server: ClusterAgent, files: Record<string, string>): Promise<void> => {
    await server.stop()
    server.command = undefined
    release(server, files)
    await server.start()
    t.match(await server.cli('ready', '-wait=100s'), { code: 0 })
    await untilVoters(server)
  }
  const queries = async () =>
    (await old.get<{ ID: string; Name: string }[]>('/v1/query?consistent')).sort((a, b) => a.Name.localeCompare(b.Name))
  for (const server of [s1, s2]) await upgrade(server, { a: '0', b: '0' })
  await untilValues(old, { a: '0', b: '0', mine: 'api' })
  const [declaredQuery] = await queries()

  for (const leader of [old, s1]) {
    await transferLeader(leader, s1)
    for (const server of [s1, s2]) release(server, { a: leader.name, b: '0' })
    const expected = { a: leader.name, b: '0', mine: 'api' }
    await untilValues(old, expected)
    t.strictSame([await writeStatus(s2, 'a'), await writeStatus(old, 'a')], [409, 200])
    await untilValues(old, expected)
    for (const target of ['kv/app/b', `query/${declaredQuery?.ID}`])
      t.equal((await old.api(`/v1/${target}`, { method: 'DELETE' })).status, 200)
    await untilValues(old, expected)
    await until('the query is back', async () => (await queries())[0]?.ID === declaredQuery?.ID)
  }

  for (const server of [s1, s2]) release(server, { a: 'last' })
  const retained = await untilValues(old, { a: 'last', b: '0', mine: 'api' })
  await untilConflict(s1)
  await transferLeader(old, s1)
  // A deletion would be due two seconds after the release.
  await old.api('/v1/kv/app/b?wait=4s&index=' + String((await old.api('/v1/kv/app/b')).headers.get('x-consul-index')))
  t.strictSame(await entriesOf(old), retained, 'nothing is deleted while a server declares nothing')
  await upgrade(old, { a: 'last' })
  await untilValues(client, { a: 'last', mine: 'api' })
  t.strictSame(
    (await queries()).map(({ Name }) => Name),
    ['db', 'mine'],
  )
})
