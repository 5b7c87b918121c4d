import t from 'tap'
import type { MemoryCluster } from '../../support/memory-etcd.js'
import { singleServerSnapshot, previousCatalog } from './single-server-catalog.js'
import { MemoryServers, type MemoryServer } from './memory-servers.js'

/** Returns the clusters that still have a voter with data. */
const living = (world: MemoryServers): readonly MemoryCluster[] => [
  ...new Set(
    world.all.flatMap(({ id, disk: { data } }) =>
      data?.cluster.members.some(({ name, learner }) => name === id && !learner) === true ? [data.cluster] : [],
    ),
  ),
]
const clusters = (world: MemoryServers): number => living(world).length

/** Returns the sorted node IDs of the Raft members. */
const raftIds = (world: MemoryServers): readonly string[] =>
  (living(world)[0]?.members ?? []).map(({ name }) => name).sort()

const ids = (servers: readonly MemoryServer[]): readonly string[] => servers.map(({ id }) => id).sort()

function writeSurvivors({ files }: MemoryServer, text: string): void {
  files.texts.set('raft/peers.json', text)
}

const warned = ({ log }: MemoryServer, start: string): number =>
  log.messages('warn').filter(message => message.startsWith(start)).length

async function pair(world: MemoryServers): Promise<[MemoryServer, MemoryServer, readonly MemoryServer[]]> {
  const all = await world.cluster(3)
  const last = all.find(({ formation }) => !formation.leader.isSelf)
  if (last === undefined) throw new Error('all lead')
  return [world.leader(all), last, all]
}

t.test('three servers that know each other form one cluster, and a fourth joins through a follower', async t => {
  const world = new MemoryServers()
  const all = await world.cluster(3)
  t.equal(clusters(world), 1)
  t.equal(world.leader(all).name, 's1', 'the server with the lowest ID has bootstrapped the cluster')
  t.strictSame(
    all.map(({ starts }) => starts),
    [['bootstrap'], ['join'], ['join']],
  )
  const fourth = world.make({ expect: 3, startJoin: ['10.0.0.3'] }).start()
  await world.settle(fourth.formation.started)
  await world.waitForCluster([...all, fourth])
  t.equal(new Set([...all, fourth].map(({ persisted }) => persisted.cluster)).size, 1)
  t.strictSame(fourth.log.messages('info'), ['joined', 'joining Raft', 'joined Raft as a voter'])
})

t.test('fewer servers than bootstrap_expect do not bootstrap, and log that they are waiting', async t => {
  const world = new MemoryServers()
  const one = world.make().start()
  const two = world.make().start()
  await world.settle(one.formation.join([two.host]))
  await world.clock.advance(90_000)
  t.strictSame([one.phase, two.phase, clusters(world)], ['waiting', 'waiting', 0])
  t.ok(one.log.messages('info').includes('waiting for other servers'))
})

t.test('two halves of a partitioned set of servers do not bootstrap two clusters', async t => {
  const world = new MemoryServers()
  const all = Array.from({ length: 6 }, () => world.make().start())
  const west = all.slice(0, 3)
  const east = all.slice(3)
  for (const one of west) for (const other of east) world.network.cut(one.host, other.host)
  // Each group knows of the other, and by itself has the three servers that bootstrap_expect requires.
  for (const group of [west, east])
    for (const one of group) {
      const others = all.filter(other => other !== one).map(({ info }) => info)
      await world.settle(
        world.network
          .open(`10.0.1.${all.indexOf(one)}:1`)
          .client.call(`${one.host}:8301`, 'join/hello', { known: others, from: group[0]?.info }),
      )
    }
  await world.clock.advance(120_000)
  t.equal(clusters(world), 0, 'neither half is a majority of the known servers')
  world.network.heal()
  await world.waitForCluster(all)
  t.equal(clusters(world), 1)
})

t.test('a join between two existing clusters fails with an error that names both clusters', async t => {
  const world = new MemoryServers()
  const all = await world.cluster(3)
  const alone = world.make({ expect: 1 }).start()
  await world.waitForCluster([alone])
  await t.rejects(world.settle(alone.formation.join(['10.0.0.1'])), {
    code: 'CLUSTER_JOIN_FAILED',
    message: `Failed to join 10.0.0.1: Member 's4' is part of cluster ${String(alone.persisted.cluster)}, 's1' of cluster ${String(all[0]?.persisted.cluster)}: two clusters cannot become one`,
  })
  await world.clock.advance(30_000)
  await world.waitForCluster(all)
  await world.waitForCluster([alone])
})

t.test('a server that leaves is removed from Raft, and does not rejoin by itself after a restart', async t => {
  const world = new MemoryServers()
  const [leader, , all] = await pair(world)
  const others = all.filter(one => one !== leader)
  const previousCluster = leader.persisted.cluster
  await world.settle(leader.formation.leave())
  t.equal(leader.phase, 'left')
  t.strictSame(
    { ...leader.persisted, known: [] },
    { version: 1, founding: {}, known: [], left: true, removed: true, previousCluster },
  )
  t.equal(leader.disk.data, undefined)
  t.strictSame(raftIds(world), ids(others))
  t.strictSame(leader.log.messages('info').slice(-1), ['left the cluster'])
  await world.waitForCluster(others)
  await leader.stop()
  leader.start()
  await world.settle(leader.formation.started)
  await world.clock.advance(10_000)
  t.equal(leader.phase, 'waiting', 'it does not contact its previous peers by itself')
  await leader.stop()
  leader.start({ startJoin: others.map(({ host }) => host) })
  await world.waitForCluster(all)
})

t.test('a leave without a quorum fails, and the server remains a member with its data', async t => {
  const world = new MemoryServers()
  const [leader, last, all] = await pair(world)
  for (const one of all.filter(one => one !== last)) await one.kill()
  await world.clock.advance(2000)
  await t.rejects(world.settle(last.formation.leave()), { code: 'STORE_NO_LEADER' })
  t.equal(last.phase, 'member')
  t.ok(last.etcd.hasData)
  leader.start()
  await world.until('there is a leader', () => last.formation.leader.address !== '')
  await world.settle(last.formation.leave())
  t.equal(last.phase, 'left')
})

t.test('a leave fails while the local etcd is down, unless the server is the only member', async t => {
  const world = new MemoryServers()
  const [, last] = await pair(world)
  last.etcd.kill()
  await t.rejects(world.settle(last.formation.leave()), { code: 'STORE_NO_LEADER' })
  t.strictSame([last.phase, last.etcd.hasData], ['member', true])

  const other = new MemoryServers()
  const only = other.leader(await other.cluster(1))
  only.etcd.kill()
  await other.settle(only.formation.leave())
  t.equal(only.phase, 'left')
})

t.test('servers that are all killed and restarted resume their membership without a join', async t => {
  const world = new MemoryServers()
  const all = await world.cluster(3)
  for (const one of all) await one.kill()
  for (const one of [...all].reverse()) one.start()
  await world.waitForCluster(all)
  t.strictSame(
    all.map(({ starts }) => starts),
    [['restart'], ['restart'], ['restart']],
  )
  t.strictSame(
    all.flatMap(({ log }) => log.messages('warn')),
    [],
  )
})

t.test('a server that is removed from Raft rejoins from scratch, whether or not it was running', async t => {
  const world = new MemoryServers()
  const [leader, last, all] = await pair(world)
  t.equal(await world.settle(leader.formation.remove(last.id)), true)
  await world.until('the removed server starts to rejoin', () => warned(last, 'this server cannot resume') === 1)
  await world.waitForCluster(all)
  await last.kill()
  t.equal(await world.settle(leader.formation.remove(last.id)), true)
  last.start()
  await world.waitForCluster(all)
  t.strictSame(last.starts, ['restart', 'join'])
  t.equal(warned(last, 'this server cannot resume'), 2)
})

t.test('a server whose etcd data is lost or damaged rejoins the cluster', async t => {
  const world = new MemoryServers()
  const [, last, all] = await pair(world)
  await last.kill()
  last.disk.data = undefined
  last.start()
  await world.waitForCluster(all)
  t.strictSame(last.starts, ['join'])
  await last.kill()
  last.disk.damaged = true
  last.start()
  await world.waitForCluster(all)
  t.strictSame(last.starts, ['restart', 'join'])
  t.equal(clusters(world), 1)
})

t.test('damaged etcd data fails the start if no other server has a copy', async t => {
  const world = new MemoryServers()
  const one = world.make({ expect: 1 }).start()
  await world.waitForCluster([one])
  await one.kill()
  one.disk.damaged = true
  one.start()
  await t.rejects(world.settle(one.formation.started), { code: 'ETCD_FAILED' })
  t.ok(one.etcd.hasData, 'the damaged data is not moved aside')
})

t.test(
  'raft/peers.json lets the only survivor of three servers recover the cluster, and a lost server rejoins',
  async t => {
    const world = new MemoryServers()
    const [one, , all] = await pair(world)
    for (const server of all) await server.kill()
    writeSurvivors(one, JSON.stringify([`${one.host}:8300`]))
    one.start()
    await world.settle(one.formation.started)
    await world.waitForCluster([one])
    t.strictSame(one.starts, ['force-new-cluster'])
    t.equal(one.files.read('raft/peers.json'), undefined)
    t.strictSame(one.log.messages('warn'), [
      'recovered from raft/peers.json as the only server; the others will rejoin',
    ])
    const lost = all.find(server => server !== one)
    if (lost === undefined) return
    lost.start()
    await world.waitForCluster([one, lost])
  },
)

t.test('raft/peers.json: of two survivors, the one with the longer Raft log recovers the cluster', async t => {
  const world = new MemoryServers()
  const all = await world.cluster(4)
  const [one, two] = all
  if (one === undefined || two === undefined) return
  for (const server of all) await server.kill()
  if (two.disk.data !== undefined) two.disk.data.index++
  const listed = JSON.stringify([one, two].map(({ id, host }) => ({ id, address: `${host}:8300` })))
  for (const server of [one, two]) writeSurvivors(server, listed)
  one.start()
  await world.clock.advance(30_000)
  t.strictSame([one.phase, warned(one, 'waiting for the other servers')], ['forming', 3], 'it waits for the other')
  two.start()
  await world.waitForCluster([one, two])
  t.strictSame(
    [one.starts, two.starts],
    [
      ['restart', 'join'],
      ['restart', 'force-new-cluster'],
    ],
  )
  t.equal(warned(one, 'this server cannot resume'), 1)
  t.strictSame(
    [one, two].map(({ files }) => files.read('raft/peers.json')),
    [undefined, undefined],
  )
})

t.test('raft/peers.json fails startup if it omits this server, and is deleted if etcd has no data', async t => {
  const world = new MemoryServers()
  const one = world.make({ expect: 1 })
  writeSurvivors(one, '["10.0.9.9:8300"]')
  one.start()
  await t.rejects(world.settle(one.formation.started), {
    code: 'CLUSTER_RECOVERY_FILE',
    message: `/data/raft/peers.json does not list this server: 10.0.0.1:8300, id ${one.id}`,
  })
  await one.stop()
  writeSurvivors(one, '["10.0.0.1:8300"]')
  one.start()
  await world.waitForCluster([one])
  t.strictSame(one.log.messages('warn'), ['deleting raft/peers.json because there is no data to recover'])
  t.strictSame(one.starts, ['bootstrap'])
})

t.test(
  'a server announces its new address before etcd starts, and all servers can change addresses at once',
  async t => {
    const world = new MemoryServers()
    const [, last, all] = await pair(world)
    await last.stop()
    last.host = '10.0.7.1'
    last.start()
    await world.waitForCluster(all)
    t.ok(last.log.messages('info').includes('announced the new address to the cluster'))
    t.equal(last.persisted.peerUrl, 'http://10.0.7.1:8300')
    for (const server of all) await server.kill()
    all.forEach((server, i) => {
      server.host = `10.0.8.${i}`
    })
    for (const server of all)
      server.start({ retryJoin: { addresses: all.map(({ host }) => host), interval: 100, maxAttempts: 0 } })
    await world.waitForCluster(all)
  },
)

t.test(
  'a previously single server bootstraps the new cluster and imports its catalog, retrying a failed import',
  async t => {
    const world = new MemoryServers()
    let attempts = 0
    let done = 0
    const one = world.make({ expect: 2 }).start()
    const two = world.make({ expect: 2 })
    two.start({
      singleServerCatalog: previousCatalog({
        read: () =>
          attempts++ === 0 ? Promise.reject(new Error('the disk is slow')) : Promise.resolve(singleServerSnapshot),
        onImported: () => {
          done++
        },
      }),
    })
    await world.settle(two.formation.join([one.host]))
    await world.waitForCluster([one, two])
    t.strictSame(
      [one.starts, two.starts],
      [['join'], ['bootstrap', 'bootstrap']],
      'the server with data bootstraps despite its higher ID, and retries after a failure',
    )
    const store = await one.formation.store
    t.equal((await store.load()).entries.length, singleServerSnapshot.entries.length)
    t.ok(done >= 1)
    t.equal(warned(two, 'failed to join or maintain'), 1)
  },
)

t.test('the servers form exactly one cluster even if each fails once to write its state file servers.json', async t => {
  const world = new MemoryServers()
  const all = [world.make().start(), world.make().start(), world.make().start()]
  await world.settle(all[0]?.formation.join(all.map(({ host }) => host)) ?? Promise.resolve(0))
  for (const { files } of all) files.nextWriteError = new Error('no space left on device')
  await world.waitForCluster(all)
  t.equal(clusters(world), 1)
})

for (const [what, end] of [
  ['leaves', (server: MemoryServer) => server.world.settle(server.formation.leave(), 120_000)],
  ['is stopped', (server: MemoryServer) => server.stop()],
] as const)
  for (const [name, interval] of [
    // When the bootstrap server leaves, joining servers wait minutes for their promotion. That is slow to simulate, so
    // test fewer moments.
    ['s1', what === 'leaves' ? 600 : 225],
    ['s2', 225],
    ['s3', 225],
  ] as const)
    t.test(
      `exactly one cluster forms when server ${name} ${what} at any moment of the bootstrap and returns`,
      async t => {
        for (let at = 0; at <= 4500; at += interval) {
          const world = new MemoryServers()
          const all = [world.make().start(), world.make().start(), world.make().start()]
          const joined = all[0]?.formation.join(all.map(({ host }) => host))
          await world.clock.advance(at)
          await world.settle(joined ?? Promise.resolve(0))
          const server = all.find(one => one.name === name)
          if (server === undefined) continue
          const others = all.filter(one => one !== server)
          await end(server)
          if (what === 'leaves') {
            t.equal(server.phase, 'left', `after ${at} ms`)
            t.equal(server.disk.data, undefined)
            t.equal(server.persisted.left, true)
            await server.stop()
          }
          server.start({ startJoin: others.map(({ host }) => host) })
          await world.waitForCluster(all, 200_000).catch((error: unknown) => {
            t.fail(`after ${at} ms: ${String(error)}`)
          })
          t.strictSame(raftIds(world), ids(all), `after ${at} ms`)
          t.equal(clusters(world), 1)
        }
      },
    )
