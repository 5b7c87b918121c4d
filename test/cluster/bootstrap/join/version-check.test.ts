import t from 'tap'
import { MemoryServers, type MemoryServer } from '../memory-servers.js'

function install(server: MemoryServer, version: string): MemoryServer {
  server.disk.version = version
  return server
}

async function clusterOn(version: string) {
  const world = new MemoryServers()
  const add = (): MemoryServer => install(world.make(), version).start()
  const servers = [add(), add(), add()] as const
  await world.settle(servers[0].formation.join(servers.map(({ host }) => host)))
  await world.waitForCluster(servers)
  return { world, servers }
}

const failuresOf = ({ formation }: MemoryServer): string =>
  formation
    .failures()
    .map(({ reason }) => reason)
    .join()

async function join(world: MemoryServers, version: string): Promise<MemoryServer> {
  const server = install(world.make(), version).start()
  await world.settle(server.formation.join(['10.0.0.1']))
  await world.until('it has joined or failed', () => server.phase === 'member' || failuresOf(server).includes('etcd'))
  return server
}

async function restartWith(world: MemoryServers, server: MemoryServer, version: string): Promise<void> {
  await server.stop()
  await world.settle(install(server, version).start().formation.started)
}

void t.test('a server whose etcd is too new is rejected before it is added to Raft', async t => {
  for (const version of ['3.4.23', '3.5.16']) {
    const { world } = await clusterOn(version)
    const joiner = await join(world, '3.6.6')
    t.match(failuresOf(joiner), `server s4 has etcd 3.6.6 and cannot join server s1, which has etcd ${version}`)
    t.strictSame(joiner.starts, [])
    t.equal(world.raft.clusters[0]?.members.length, 3)
  }
})

void t.test('etcd 3.6 joins once every member is known to have 3.5.26', async t => {
  const { world, servers } = await clusterOn('3.5.26')
  await servers[2].stop()
  const joiner = await join(world, '3.6.6')
  t.match(failuresOf(joiner), 'server s3, which reports no version')
  await world.waitForCluster([servers[0], servers[1], servers[2].start(), joiner])
})

void t.test('a joining server checks the versions itself if the cluster has admitted it without a check', async t => {
  const { world, servers } = await clusterOn('3.4.23')
  const joiner = install(world.make(), '3.6.6').start()
  joiner.etcd.programVersion = () => Promise.resolve('3.4.23')
  await world.settle(joiner.formation.join([servers[0].host]))
  await world.until('it has failed', () => failuresOf(joiner).includes('etcd'))
  t.match(failuresOf(joiner), 'server s4 has etcd 3.6.6 and cannot join server s1')
  t.notOk(joiner.etcd.hasData)
})

void t.test('servers do not bootstrap a cluster that one of them is too new for', async t => {
  const world = new MemoryServers()
  const servers = ['3.4.23', '3.4.23', '3.6.6'].map(version => install(world.make(), version).start())
  for (const { formation } of servers) await world.settle(formation.join(['10.0.0.1']))
  await world.clock.advance(10_000)
  t.match(servers[0]?.formation.state, { conflict: { message: 's3 has etcd 3.6.6 and cannot join server s1' } })
  t.strictSame(world.raft.clusters, [])
})

void t.test('a member does not restart two minor versions ahead, whether the others run or not', async t => {
  const { world, servers } = await clusterOn('3.4.23')
  const [first, second, third] = servers
  const rejection = { code: 'ETCD_VERSION', message: /^server s3 has etcd 3.6.6 and cannot run with server s1/ }
  await t.rejects(restartWith(world, third, '3.6.6'), rejection)
  t.match(failuresOf(third), rejection.message, 'its readiness has the reason')
  await first.stop()
  await second.stop()
  await t.rejects(restartWith(world, third, '3.6.6'), rejection)
})

void t.test('a member starts with the next minor version while all others are down', async t => {
  const { world, servers } = await clusterOn('3.5.16')
  for (const server of servers) await server.stop()
  await restartWith(world, servers[0], '3.6.6')
  t.equal(servers[0].etcd.state, 'running')
})

void t.test('servers that skip a minor version together start once all of their agents run', async t => {
  const { world, servers } = await clusterOn('3.4.23')
  for (const server of servers) await server.stop()
  for (const server of servers) install(server, '3.6.6').start()
  await world.waitForCluster(servers)
  t.equal(await servers[0].etcd.clusterVersion(), '3.6')
})

void t.test('a member starts on an old copy of its data if the cluster has moved on since', async t => {
  const { world, servers } = await clusterOn('3.6.6')
  const [first, second] = servers
  await first.stop()
  await second.stop()
  first.disk.agreedVersion = '3.4'
  await restartWith(world, first, '3.6.6')
  t.equal(first.etcd.state, 'running')
})

void t.test('a recovery from peers.json does not skip a minor version', async t => {
  const { world, servers } = await clusterOn('3.4.23')
  for (const server of servers) await server.stop()
  servers[0].files.replace('raft/peers.json', '["10.0.0.1:8300"]')
  await t.rejects(restartWith(world, servers[0], '3.6.6'), { message: /its cluster, which has etcd 3.4$/ })
})
