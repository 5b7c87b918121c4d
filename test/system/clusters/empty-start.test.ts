import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster, startCluster } from '../../support/cluster.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { untilValue } from './damaged-servers.js'
import { addServer, asOperator, quick, startFirstServer, waitForReason } from './enrolling-cluster.js'
import { rawValue } from './raw-value.js'

const lose = (server: ClusterAgent, folder: string): void => {
  fs.rmSync(path.join(server.dataDir, folder), { recursive: true })
}

/** Creates the file that the text names. */
function consent(text: string): void {
  const [, file = ''] = /create the empty file (\S+), start the agent again/.exec(text) ?? []
  fs.writeFileSync(file, '')
}

const untilVoters = (server: ClusterAgent, count: number): Promise<boolean> =>
  until(`${count} servers vote`, async () => (await server.get<string[]>('/v1/status/peers')).length === count)

async function untilExited(servers: readonly ClusterAgent[]): Promise<void> {
  await until('the agents have exited', () => servers.every(({ running }) => !running))
}

void t.test('a single server without its store starts only on request, once', async t => {
  const conf = { 'agent.json': { change_log: { enabled: false } } }
  const server = await (await newCluster(t).add({ name: 's1', role: 'unconfigured', conf })).start()
  const snapshot = path.join(temporaryDirectory(t), 'backup.snap')
  await server.put('/v1/kv/db', 'primary')
  t.match(await server.cli('snapshot', 'save', snapshot), { code: 0 })
  await server.stop()
  lose(server, 'store')
  await t.rejects(server.start(), /this server has had data/)
  await t.rejects(server.start(), /exited with 1/, 'a failed start creates no store')

  consent(server.output)
  await server.start()
  t.match(await server.cli('snapshot', 'restore', snapshot), { code: 0 })
  t.equal(await rawValue(server, 'db'), 'primary')
  await server.stop()
  lose(server, 'store')
  await t.rejects(server.start(), /exited with 1/, 'the consent has been used')
})

void t.test('the first server of a cluster never starts as an empty single server', async t => {
  const { cluster, server: first } = await startFirstServer(t)
  const second = await addServer(cluster, 's2', first)
  const third = await addServer(cluster, 's3', first)
  const servers = [first, second, third]
  const snapshot = path.join(temporaryDirectory(t), 'backup.snap')
  await until('the key is written', async () => (await asOperator(first, 'kv put', 'db', 'primary')).code === 0)
  t.match(await asOperator(first, 'snapshot save', snapshot), { code: 0 })

  await t.test('it rejoins after it has lost etcd/', async () => {
    await first.stop()
    lose(first, 'etcd')
    await first.start()
    await untilValue(first, 'db', 'primary')
    await untilVoters(first, 3)
  })

  await t.test('it waits for the last voter after all servers have left', async t => {
    for (const server of servers) t.match(await asOperator(server, 'leave'), { code: 0 })
    await untilExited(servers)
    await Promise.all([first.start(), second.start()])
    await waitForReason(first, /has left its cluster or lost its data/)
    await third.start()
    for (const server of servers) await untilValue(server, 'db', 'primary')
    await untilVoters(first, 3)
  })

  await t.test('it starts empty on request after all servers have lost etcd/', async t => {
    await Promise.all(servers.map(server => server.crash()))
    for (const server of servers) lose(server, 'etcd')
    await first.start()
    const reason = await waitForReason(first, /has left its cluster or lost its data/)
    await first.stop()
    consent(reason)
    await first.start()
    t.match(await asOperator(first, 'snapshot restore', snapshot), { code: 0 })
    await Promise.all([second.start(), third.start()])
    await untilValue(third, 'db', 'primary')
    await untilVoters(first, 3)
  })
})

void t.test('servers that all leave at the same time lose no data, and start no second cluster', async t => {
  const { servers } = await startCluster(t, { servers: 3, expect: 2, conf: { 'agent.json': quick } })
  await servers[0]?.put('/v1/kv/db', 'primary')
  // A leave may fail while the others change the leader.
  const leave = (server: ClusterAgent) =>
    until(`${server.name} leaves`, async () => !server.running || (await server.cli('leave')).code === 0)
  await Promise.all(servers.map(leave))
  await untilExited(servers)
  const hasData = (server: ClusterAgent): boolean => fs.existsSync(path.join(server.dataDir, 'etcd', 'data'))
  const [last, ...more] = servers.filter(hasData)
  if (last === undefined) throw new Error('no server has retained its data')
  t.equal(more.length, 0)

  const others = servers.filter(server => server !== last)
  await Promise.all(others.map(server => server.start()))
  for (const server of others) await waitForReason(server, /has left its cluster or lost its data/)
  await last.start()
  for (const server of servers)
    await until(`${server.name} has the key`, async () => (await rawValue(server, 'db')) === 'primary')
})
