import t from 'tap'
import { MemoryServer, MemoryServers } from './memory-servers.js'

for (const copied of ['node ID', 'data directory']) {
  void t.test(`a server with the ${copied} of a running one is rejected, and joins once that is gone`, async t => {
    const world = new MemoryServers()
    const servers = await world.cluster(3)
    const [first, second, original] = servers as [MemoryServer, MemoryServer, MemoryServer]
    const clone = new MemoryServer(world, 'clone', original.id, '10.0.7.1', {})
    world.all.push(clone)
    if (copied === 'data directory') {
      for (const [name, text] of original.files.texts) clone.files.texts.set(name, text)
      // With the same member, stopping this etcd would stop the original in the simulation.
      clone.disk.data = original.disk.data && { ...original.disk.data, member: 'copy' }
    }
    clone.start({ retryJoin: { addresses: [first.host], interval: 100, maxAttempts: 0 } })
    await world.settle(first.formation.join([clone.host]))
    await world.until('the clone is rejected', () =>
      clone.formation.failures().some(({ reason }) => reason.includes('belongs to s3, which is running at 10.0.0.3')),
    )
    await world.clock.advance(10_000)
    t.strictSame([clone.starts, original.starts], [[], ['join']])
    t.match(
      first.formation.servers().find(({ id }) => id === original.id),
      { address: original.host },
    )
    await world.waitForCluster(servers)
    await original.kill()
    await world.waitForCluster([first, second, clone])
  })
}

void t.test('a clone at the address of a stopped server does not displace its original', async t => {
  const world = new MemoryServers()
  const servers = await world.cluster(4)
  const [first, second, original, stopped] = servers as [MemoryServer, MemoryServer, MemoryServer, MemoryServer]
  await stopped.kill()
  const clone = new MemoryServer(world, original.name, original.id, stopped.host, {})
  world.all.push(clone)
  clone.start({ retryJoin: { addresses: [first.host], interval: 100, maxAttempts: 0 } })
  const addresses = new Set()
  for (let elapsed = 0; elapsed < 10_000; elapsed += 50) {
    await world.clock.advance(50)
    for (const { formation } of [first, second])
      addresses.add(formation.servers().find(({ id }) => id === original.id)?.address)
  }
  t.strictSame([...addresses], [original.host])
  t.strictSame([clone.starts, original.starts], [[], ['join']])
})
