import t from 'tap'
import { FormationRecord } from '../../../../src/cluster/bootstrap/formation-record.js'
import { MemoryServers, type MemoryServer } from '../memory-servers.js'

/** Returns the survivor of three servers, with a recovery file in a directory where writes fail with `code`. */
async function survivor(world: MemoryServers, code: string): Promise<MemoryServer> {
  const all = await world.cluster(3)
  const server = world.leader(all)
  for (const one of all) await one.kill()
  server.files.texts.set('raft/peers.json', `["${server.host}:8300"]`)
  server.files.readOnly.set('raft', code)
  return server
}

void t.test('raft/peers.json in a directory without write permission triggers recovery only once', async t => {
  const world = new MemoryServers()
  const server = (await survivor(world, 'EACCES')).start()
  await world.settle(server.formation.started)
  await world.waitForCluster([server])
  t.strictSame(server.starts, ['force-new-cluster'])
  await server.stop()
  await world.waitForCluster([server.start()])
  t.strictSame(server.starts, ['restart'])
})

for (const code of ['EROFS', 'EBUSY'])
  void t.test(`a raft/peers.json that cannot be deleted (${code}) fails the start before etcd runs`, async t => {
    const world = new MemoryServers()
    const server = (await survivor(world, code)).start()
    await t.rejects(world.settle(server.formation.started), {
      code: 'CLUSTER_RECOVERY_FILE',
      message: /the recovery was not started/,
      hint: /chown -R/,
    })
    t.strictSame(server.starts, [])
  })

void t.test(
  'etcd data left by an interrupted bootstrap is not recovered by raft/peers.json; the bootstrap is repeated',
  async t => {
    const world = new MemoryServers()
    const server = world.make({ expect: 1 }).start()
    await world.until('etcd has data', () => server.etcd.hasData)
    await server.kill()
    // As if the kill had come before the bootstrap was recorded as complete.
    server.files.texts.set('servers.json', JSON.stringify({ ...server.persisted, cluster: undefined }))
    server.files.texts.set('raft/peers.json', `["${server.host}:8300"]`)
    await world.waitForCluster([server.start()])
    t.strictSame(server.starts, ['restart', 'bootstrap'])
    t.equal(server.files.read('raft/peers.json'), undefined)
  },
)

void t.test('a raft/peers.json that does not list this server fails the start before etcd runs', async t => {
  const world = new MemoryServers()
  const server = await survivor(world, 'EACCES')
  server.files.texts.set('raft/peers.json', '["192.0.2.99:8300"]')
  await t.rejects(world.settle(server.start().formation.started), { message: /does not list this server/ })
  t.strictSame(server.starts, [])
})

void t.test('a record of the cluster that a newer version wrote is an error', async t => {
  const { files, persisted } = await survivor(new MemoryServers(), 'EACCES')
  files.texts.set('servers.json', JSON.stringify({ ...persisted, version: 2 }))
  t.throws(() => FormationRecord.open(files), { code: 'CLUSTER_RECORD' })
})
