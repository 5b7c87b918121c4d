import { randomUUID } from 'node:crypto'
import t, { type Test } from 'tap'
import { KnownServers } from '../../../src/cluster/wan/known-servers.js'
import { methods } from '../../../src/cluster/wan/wan-messages.js'
import { until } from '../../support/until.js'
import { alive, datacenters, memberStatuses, TestDatacenter, waitForMembers, type TestServer } from './datacenters.js'

/** Two federated datacenters. `reuse` stops a server, and gives its address to a server of a new cluster. */
async function federation(t: Test) {
  const [east, west] = datacenters(t, 'east', 'west') as [TestDatacenter, TestDatacenter]
  const e1 = await east.start('e1')
  const w1 = await west.start('w1')
  await e1.wan.join([w1.address])
  await until('the server is persisted', () => e1.catalog.wanServers.all().length === 1)
  const reuse = async (server: TestServer, datacenter: string, overrides: { clusterId?: string | undefined } = {}) => {
    const { wanAddress, ports } = server.info()
    const cluster = Object.assign(new TestDatacenter(datacenter, wanAddress), overrides)
    t.teardown(() => cluster.close())
    await server.crash()
    return cluster.start('new', { port: ports.wan })
  }
  return { east, west, e1, w1, reuse }
}

const waitForSkip = (server: TestServer, { address }: TestServer) =>
  until('the address is skipped', () => server.wanGuard.problems().some(({ subject }) => subject === address))

const read = async ({ wan }: TestServer, datacenter: string): Promise<string | undefined> =>
  (await wan.route(datacenter)?.request({ method: 'GET', target: '/v1/kv/a' }, new AbortController().signal))?.body

for (const name of ['west', 'east', 'staging']) {
  void t.test(`a remembered WAN address that passes to another cluster named ${name} is skipped`, async t => {
    const { e1, w1, reuse } = await federation(t)
    const stranger = await reuse(w1, name)
    t.equal(await read(e1, 'west'), undefined)
    await waitForSkip(e1, stranger)
    await waitForMembers(e1, 'e1.east alive', 'w1.west failed')
    t.strictSame(memberStatuses(stranger), alive(`new.${name}`))
  })
}

void t.test('a restarted server skips a stored WAN address that has passed to another cluster', async t => {
  const { east, e1, w1, reuse } = await federation(t)
  await e1.crash()
  const stranger = await reuse(w1, 'west')
  east.servers.length = 0
  await waitForSkip(await east.start('e1', { id: e1.info().id }), stranger)
  t.strictSame(memberStatuses(stranger), alive('new.west'))
})

void t.test('the WAN address of a failed server of the same datacenter is skipped too', async t => {
  const { east, e1, reuse } = await federation(t)
  // A member record has no cluster ID.
  const { clusterId: _clusterId, ...member } = e1.info()
  const stranger = await reuse(e1, 'staging')
  const e2 = await east.start('e2', { lanServers: () => [member] })
  await waitForSkip(e2, stranger)
  t.strictSame([e2.wan.datacenters(), stranger.wan.datacenters()], [['east', 'west'], ['staging']])
})

void t.test('a WAN join is trusted, and does not redirect the datacenter that had the address', async t => {
  const { e1, w1, reuse } = await federation(t)
  const stranger = await reuse(w1, 'north')
  await waitForSkip(e1, stranger)
  await e1.wan.join([stranger.address])
  t.strictSame([await read(e1, 'north'), await read(e1, 'west')], ['new GET /v1/kv/a', undefined])
})

for (const isRestored of [true, false]) {
  void t.test(
    `a new server ${isRestored ? 'with the same' : 'without a'} cluster ID takes over a WAN address`,
    async t => {
      const { west, e1, w1, reuse } = await federation(t)
      await reuse(w1, 'west', { clusterId: isRestored ? west.clusterId : undefined })
      await waitForMembers(e1, 'e1.east alive', 'new.west alive', 'w1.west failed')
      t.equal(await read(e1, 'west'), 'new GET /v1/kv/a')
    },
  )
}

const info = {
  id: 'w1',
  name: 'w1',
  datacenter: 'west',
  address: '10.0.0.1',
  wanAddress: '10.0.0.1',
  ports: { raft: 8300, lan: 8301, wan: 8302 },
  build: '1.0.0',
  server: true,
} as const

void t.test('a report from an earlier release does not erase the cluster ID of a failed server', async t => {
  const known = new KnownServers()
  const clusterId = randomUUID()
  known.applyUpdate({ ...info, clusterId }, 'first-hand', 0)
  for (const server of known.all()) known.setStatus(server, 'failed', 0)
  t.equal(known.applyUpdate(info, 'store', 0), 'same')
  t.equal(known.applyUpdate({ ...info, wanAddress: '10.0.0.2' }, 'second-hand', 0), 'changed')
  t.match(known.get('w1')?.info, { wanAddress: '10.0.0.2', clusterId })
})

void t.test('a WAN message with a malformed cluster ID is rejected', async t => {
  t.throws(() => methods.ping.readRequest({ self: { ...info, clusterId: 'a/b' } }), { code: 'CLUSTER_MESSAGE' })
})
