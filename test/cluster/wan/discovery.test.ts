import { randomUUID } from 'node:crypto'
import t, { type Test } from 'tap'
import { createPolicy, createToken } from '../../../src/acl/store/index.js'
import { policyData, tokenRequest } from '../../acl/store/requests.js'
import { FakeClock } from '../../support/fake-clock.js'
import { until } from '../../support/until.js'
import {
  alive,
  datacenters,
  waitForMembers,
  memberStatuses,
  type TestDatacenter,
  type TestServer,
} from './datacenters.js'

type Options = Parameters<TestDatacenter['start']>[1]

const secrets = { replication: randomUUID(), east: randomUUID(), west: randomUUID() }

/** Creates the replication token, and a node identity for each datacenter. */
async function createTokens({ catalog }: TestServer): Promise<void> {
  const policy = policyData({ rules: 'acl = "write"' })
  await catalog.execute(createPolicy(policy))
  for (const [secret, grants] of [
    [secrets.replication, { policies: [{ id: policy.id, name: '' }] }],
    [secrets.east, { nodeIdentities: [{ node: 'e1', datacenter: 'east' }] }],
    [secrets.west, { nodeIdentities: [{ node: 'c1', datacenter: 'west' }] }],
  ] as const)
    await catalog.execute(createToken(tokenRequest(grants), { accessor: randomUUID(), secret }, 0))
}

/** The primary `east` with two servers, and the secondary server `w1`, which has joined `e1`. */
async function federation(t: Test, secondary: Options = {}) {
  const [east, west] = datacenters(t, 'east', 'west') as [TestDatacenter, TestDatacenter]
  const startPrimary = (name: string, options: Options = {}) =>
    east.start(name, { rules: true, token: () => secrets.east, ...options })
  const e1 = await startPrimary('e1')
  const e2 = await startPrimary('e2')
  const w1 = await west.start('w1', { rules: true, token: () => secrets.replication, ...secondary })
  for (const server of [e1, w1]) await createTokens(server)
  await waitForMembers(e1, ...alive('e1.east', 'e2.east'))
  await w1.wan.join([e1.address])
  const stop = async (server: TestServer): Promise<void> => {
    east.servers.splice(east.servers.indexOf(server), 1)
    await server.crash()
  }
  return { west, e1, e2, w1, startPrimary, stop }
}

void t.test(
  'an ACL replication token is enough for a WAN-joined server to discover all servers of both datacenters',
  async t => {
    const { west, e1, e2, w1 } = await federation(t)
    t.strictSame(memberStatuses(w1), alive('e1.east', 'e2.east', 'w1.west'))
    const w2 = await west.start('w2', { rules: true, token: () => secrets.replication })
    for (const server of [e1, e2, w1, w2])
      await waitForMembers(server, ...alive('e1.east', 'e2.east', 'w1.west', 'w2.west'))
  },
)

void t.test(
  'a secondary datacenter learns of a new server in the primary before the periodic exchange of server lists',
  async t => {
    const clock = new FakeClock()
    const { e1, e2, w1, startPrimary } = await federation(t, { clock })
    const e3 = await startPrimary('e3')
    for (const server of [e1, e2]) await waitForMembers(server, ...alive('e1.east', 'e2.east', 'e3.east', 'w1.west'))
    await e3.wan.join([w1.address])
    t.strictSame(memberStatuses(w1), alive('e1.east', 'e2.east', 'w1.west'), 'the report of e3 itself is not trusted')
    await clock.advance(1000)
    await waitForMembers(w1, ...alive('e1.east', 'e2.east', 'e3.east', 'w1.west'))
    t.strictSame(w1.log.messages('warn'), [])
  },
)

void t.test('a secondary datacenter tracks a primary server that leaves and returns at another address', async t => {
  const { e2, w1, startPrimary } = await federation(t)
  await waitForMembers(e2, ...alive('e1.east', 'e2.east', 'w1.west'))
  await e2.leave()
  await waitForMembers(w1, 'e1.east alive', 'e2.east left', 'w1.west alive')
  const returned = await startPrimary('e2', { id: e2.info().id })
  await waitForMembers(w1, ...alive('e1.east', 'e2.east', 'w1.west'))
  t.equal(w1.wan.members()[1]?.port, returned.rpc.ports.wan)
})

void t.test('a reinstalled server of the primary datacenter replaces its previous WAN entry', async t => {
  const { e2, w1, startPrimary, stop } = await federation(t)
  await stop(e2)
  await waitForMembers(w1, 'e1.east alive', 'e2.east failed', 'w1.west alive')
  const reinstalled = await startPrimary('e2')
  await waitForMembers(w1, ...alive('e1.east', 'e2.east', 'w1.west'))
  t.equal(w1.wan.members()[1]?.tags.id, reinstalled.info().id)
})

void t.test('retry_join_wan is tried again once all known servers of a datacenter have failed', async t => {
  const retryJoin: string[] = []
  const { e1, e2, w1, startPrimary, stop } = await federation(t, { retryJoin })
  for (const server of [e1, e2]) await stop(server)
  await waitForMembers(w1, 'e1.east failed', 'e2.east failed', 'w1.west alive')
  const e3 = await startPrimary('e3')
  // As if the host name now resolved to the new server.
  retryJoin.push(e3.address)
  await waitForMembers(w1, 'e1.east failed', 'e2.east failed', 'e3.east alive', 'w1.west alive')
  t.strictSame(w1.wan.servers('east')[0], e3.info())
})

void t.test(
  'a token with only a node identity cannot add, move or remove a WAN server in either datacenter',
  async t => {
    const clock = new FakeClock()
    const { e1, e2, w1 } = await federation(t, { clock })
    const [other] = datacenters(t, 'other') as [TestDatacenter]
    const client = await other.start('c1')
    const { ports, wanAddress } = client.info()
    const addresses = (server: TestServer): string[] => server.wan.members().map(({ name, port }) => `${name} ${port}`)
    const before = addresses(w1)
    for (const token of [secrets.east, secrets.west])
      for (const self of [
        ...['east', 'west', 'other'].map(datacenter => ({ ...client.info(), datacenter })),
        ...[e2, w1].map(server => ({ ...server.info(), wanAddress, ports })),
      ])
        for (const { address } of [e1, w1])
          for (const method of ['wan/hello', 'wan/ping', 'wan/leave'])
            await client.client.call(address, method, { self, servers: [self] }, { token }).catch((error: unknown) => {
              t.match(error, { code: 'CLUSTER_WRONG_DATACENTER' })
            })
    await clock.advance(1000)
    await w1.wan.join([e1.address])
    await until('the WAN servers are persisted', () => w1.catalog.wanServers.all().length === 2)
    for (const server of [e1, w1]) {
      t.strictSame(memberStatuses(server), alive('e1.east', 'e2.east', 'w1.west'))
      t.strictSame(addresses(server), before)
    }
    t.strictSame(memberStatuses(client), alive('c1.other'), 'no server has contacted it')
  },
)
