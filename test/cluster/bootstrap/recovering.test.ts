import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { loopbackAddress } from '../../support/loopback-address.js'
import { until } from '../../support/until.js'
import { singleServerSnapshot, previousCatalog } from './single-server-catalog.js'
import { TestServers, type TestServer } from './test-servers.js'

function writeSurvivors(server: TestServer, text: string): string {
  fs.mkdirSync(path.join(server.directory, 'raft'), { recursive: true })
  const file = path.join(server.directory, 'raft', 'peers.json')
  fs.writeFileSync(file, text)
  return file
}

t.test('raft/peers.json lets the last of three servers continue as a single-member cluster', async t => {
  const servers = new TestServers(t)
  const [one, two, three] = await servers.cluster(3)
  if (one === undefined || two === undefined || three === undefined) return
  await one.put('k', 'v')
  await Promise.all([two, three].map(server => server.kill()))
  await one.stop()
  const file = writeSurvivors(one, JSON.stringify([`${one.address}:8300`]))
  await one.start()
  await one.formation.started
  await servers.waitForCluster([one])
  t.equal(await one.get('k'), 'v')
  t.equal(fs.existsSync(file), false, 'the file is deleted')

  t.test('a lost server that restarts after a raft/peers.json recovery rejoins the cluster', async t => {
    await one.put('k', 'w')
    await three.start()
    await servers.waitForCluster([one, three])
    t.equal(await three.get('k'), 'w')
  })
})

t.test('with raft/peers.json, the two survivors of four servers agree on which one recovers the cluster', async t => {
  const servers = new TestServers(t)
  const all = await servers.cluster(4)
  const [one, two] = all
  if (one === undefined || two === undefined) return
  await one.put('k', 'v')
  await Promise.all(all.map(server => server.kill()))
  const listed = JSON.stringify(
    [one, two].map(({ id, address }) => ({ id, address: `${address}:8300`, non_voter: false })),
  )
  for (const server of [one, two]) writeSurvivors(server, listed)
  await two.start()
  await one.start()
  await servers.waitForCluster([one, two])
  t.equal(await two.get('k'), 'v')
  t.equal(
    [one, two].filter(({ log }) =>
      log.messages('warn').some(message => message.startsWith('recovered from raft/peers.json as the only server')),
    ).length,
    1,
  )
})

t.test('an invalid raft/peers.json stops the agent with an error that locates the problem', async t => {
  const servers = new TestServers(t)
  const one = await (await servers.make({ expect: 1 })).start()
  await servers.waitForCluster([one])
  await one.kill()
  const rows: readonly (readonly [string, RegExp])[] = [
    ['["10.0.1.8:8300",', /raft\/peers\.json:1:18: /],
    ['{}', /raft\/peers\.json:1:1: expected a non-empty list of servers/],
    ['[]', /raft\/peers\.json:1:1: expected a non-empty list of servers/],
    ['[\n  "10.0.1.8:8300",\n  "10.0.1.8"\n]', /raft\/peers\.json:3:3: '10\.0\.1\.8' is not a valid ip:port/],
    ['[{"address": 5}]', /raft\/peers\.json:1:2: a server is written as/],
    ['["10.0.1.8:8300"]', /raft\/peers\.json does not list this server/],
  ]
  for (const [text, message] of rows) {
    writeSurvivors(one, text)
    await one.start()
    await t.rejects(one.formation.started, { code: 'CLUSTER_RECOVERY_FILE', message }, text)
    await one.stop()
  }
})

t.test('a server whose address changed announces it to the others before its etcd starts', async t => {
  const servers = new TestServers(t)
  const [one, two, three] = await servers.cluster(3)
  if (one === undefined || two === undefined || three === undefined) return
  await three.stop()
  await one.put('k', 'v')
  three.address = await loopbackAddress()
  await three.start()
  await servers.waitForCluster([one, two, three])
  t.equal(await three.get('k'), 'v')
  t.ok(one.formation.peers().includes(`${three.address}:8300`))
  t.equal(one.formation.servers().find(({ id }) => id === three.id)?.address, three.address)
})

t.test('the cluster survives when all servers change their addresses at once', async t => {
  const servers = new TestServers(t)
  const all = await servers.cluster(3)
  await all[0]?.put('k', 'v')
  await Promise.all(all.map(server => server.kill()))
  for (const server of all) server.address = await loopbackAddress()
  await Promise.all(
    all.map(server =>
      server.start({ retryJoin: { addresses: all.map(({ address }) => address), interval: 100, maxAttempts: 0 } }),
    ),
  )
  await servers.waitForCluster(all)
  t.equal(await all[1]?.get('k'), 'v')

  t.test('servers whose addresses changed form their cluster again after a second restart', async t => {
    await Promise.all(all.map(server => server.stop()))
    await Promise.all(all.map(server => server.start()))
    await servers.waitForCluster(all)
    t.equal(await all[2]?.get('k'), 'v')
  })
})

t.test(
  'a previously single server bootstraps the new cluster and imports its catalog, retrying a failed import',
  async t => {
    const servers = new TestServers(t)
    let failures = 1
    let done = 0
    const one = await (await servers.make({ expect: 2 })).start()
    const two = await servers.make({
      expect: 2,
      singleServerCatalog: previousCatalog({
        read: () =>
          failures-- > 0 ? Promise.reject(new Error('the disk is slow')) : Promise.resolve(singleServerSnapshot),
        onImported: () => {
          done++
        },
      }),
    })
    await two.start()
    await two.formation.join([one.address])
    await servers.waitForCluster([one, two])
    t.equal(servers.leader([one, two]), two, 'the server with the catalog has bootstrapped the cluster')
    t.equal(await one.get('key249'), 'value 249')
    t.equal((await (await one.formation.store).load()).entries.length, singleServerSnapshot.entries.length)
    t.ok(done >= 1)
    t.equal(
      two.log.messages('warn').filter(message => message.startsWith('failed to join or maintain')).length,
      1,
      'the bootstrap failed once and was retried',
    )
  },
)

t.test('a server that stopped in the middle of a bootstrap repeats it after a restart', async t => {
  const servers = new TestServers(t)
  const one = await servers.make({ expect: 2 })
  const two = await (await servers.make({ expect: 2 })).start()
  await one.start({
    singleServerCatalog: previousCatalog({ read: () => Promise.reject(new Error('the disk is slow')) }),
    startJoin: [two.address],
  })
  await until('the import failed', () =>
    one.log.messages('warn').some(message => message.startsWith('failed to join or maintain')),
  )
  await one.stop()
  t.equal(two.formation.state.phase, 'waiting', 'no server joins before the bootstrap is complete')
  t.strictSame(
    { decided: (one.persisted.founding as { decided?: boolean }).decided, cluster: one.persisted.cluster },
    { decided: true, cluster: undefined },
  )
  await one.start({ singleServerCatalog: previousCatalog() })
  await servers.waitForCluster([one, two])
})
