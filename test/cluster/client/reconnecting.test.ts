import t, { type Test } from 'tap'
import { ClientMembership, ServerPool } from '../../../src/cluster/index.js'
import type { RpcClient, RpcServer } from '../../../src/cluster/rpc/index.js'
import { countMembers, lanMember } from '../../../src/cluster/member-entries.js'
import { MusterError } from '../../../src/lib/errors.js'
import { seconds } from '../../../src/lib/time/duration.js'
import { FakeClock } from '../../support/fake-clock.js'
import { MemoryNetwork } from '../../support/memory-rpc.js'
import { RecordingLog } from '../../support/recording-log.js'
import { machine, agentInfo, serverInfo } from '../membership/samples.js'

const access = { from: 'anyone', requires: 'server', filtersBy: 'nothing' } as const

/**
 * Starts a client agent with three servers that grant leases of `ttl`, among `others` more agents. `sent` counts its
 * RPCs by method.
 */
async function connected(t: Test, ttl: number, others = 0, hasMoved = () => false) {
  const clock = new FakeClock()
  const network = new MemoryNetwork(clock)
  const servers = [1, 2, 3].map(at => serverInfo(`s${at}`, `a${at}`, { address: `10.0.0.${at}` }))
  const members = Array.from({ length: others }, (_, at) =>
    lanMember(agentInfo(`m${at}`, `m${at}`, { address: `10.1.${at >> 8}.${at & 255}` }), {}, 'alive'),
  )
  const memberCounts = countMembers(members)
  const response = {
    ttl,
    every: ttl / 3,
    dueIn: ttl / 3,
    servers,
    datacenters: [],
    membersRevision: 0,
    memberCounts,
    peers: [],
  }
  const ends = servers.map(({ address }) => network.open(`${address}:8301`))
  for (const { server } of ends) {
    server.handle('join/hello', access, () => Promise.resolve({ self: servers[0], datacenter: 'dc1', servers }))
    server.handle('member/heartbeat', access, () => Promise.resolve(response))
    server.handle('member/list', access, body => {
      const { sample } = body as { sample?: number }
      return Promise.resolve({ revision: 0, members: members.slice(0, sample), ...(sample && { isPartial: true }) })
    })
  }
  const self = agentInfo('c1', 'c1', { address: '10.0.1.1' })
  const { client, server } = network.open('10.0.1.1:8301')
  const sent: Record<string, number> = {}
  const call: RpcClient['call'] = (to, method, ...rest) => {
    sent[method] = (sent[method] ?? 0) + 1
    return client.call(to, method, ...rest)
  }
  const rpc = Object.assign(Object.create(client) as RpcClient, { call })
  const pool = new ServerPool({
    agentId: self.id,
    initial: servers,
    rpc,
    clock,
    random: () => 0.5,
    log: new RecordingLog(),
  })
  const membership = new ClientMembership({
    machine: { ...machine, hasMoved },
    self: () => self,
    probeKey: 'key',
    agentRpc: { call },
    server: server as RpcServer,
    port: 8301,
    clock,
    startJoin: [],
    retryJoin: ['10.0.0.1'],
    retryInterval: 3_600_000,
    retryMax: 0,
    log: new RecordingLog(),
    onConnected: () => undefined,
    onJoinExhausted: () => undefined,
    random: () => 0.5,
    pool,
  })
  await Promise.all([membership.start(), clock.advance(100)])
  t.ok(membership.connected)
  const countWithin = async (ms: number): Promise<Record<string, number>> => {
    for (const method of Object.keys(sent)) sent[method] = 0
    await clock.advance(ms)
    return { ...sent }
  }
  const silenceServers = (): void => {
    for (const { address } of servers) network.cut(self.address, address)
  }
  const killServers = (): void => {
    for (const end of ends) end.close()
  }
  return { clock, network, rpc, pool, servers, ends, membership, countWithin, silenceServers, killServers }
}

t.test('heartbeats that timed out are not made up for when the servers respond again', async t => {
  const { clock, network, membership, countWithin, silenceServers } = await connected(t, 8000)
  silenceServers()
  await clock.advance(600_000)
  network.heal()
  const { 'member/heartbeat': heartbeats = 0 } = await countWithin(10_000)
  t.ok(membership.connected)
  t.ok(heartbeats <= 6, `${heartbeats} heartbeats`)
})

t.test('without servers, an agent only checks them, and less often in a large cluster', async t => {
  for (const [ttl, maxChecks] of [
    [8000, 900],
    [64_000, 130],
  ] as const) {
    const { clock, countWithin, killServers } = await connected(t, ttl)
    killServers()
    await clock.advance(120_000)
    const { 'server/age': checks = 0, ...others } = await countWithin(300_000)
    t.ok(checks > maxChecks / 2 && checks <= maxChecks, `${checks} checks`)
    t.strictSame(
      Object.entries(others).filter(([, count]) => count > 0),
      [],
    )
  }
})

t.test('an agent whose servers have gone silent searches for others within 8 s', async t => {
  const { countWithin, silenceServers } = await connected(t, 8000, 2)
  silenceServers()
  t.ok(((await countWithin(8000))['join/hello'] ?? 0) >= 2, 'it queries both other members')
})

t.test('a heartbeat waits for a busy server instead of being repeated', async t => {
  const { network, rpc, servers, ends, membership, countWithin } = await connected(t, 8000)
  const heartbeats = { count: 0 }
  for (const { address } of servers) rpc.health(`${address}:8301`).recordLoad(250)
  network.delay = 600
  for (const { server } of ends) server.handle('member/heartbeat', access, () => new Promise(() => heartbeats.count++))
  await countWithin(9000)
  t.strictSame([heartbeats.count, membership.connected], [1, true])
})

t.test('after a change of address, a restart is announced at once and over a new connection', async t => {
  for (const hasMoved of [false, true]) {
    const { clock, rpc, ends, membership, countWithin } = await connected(t, 8000, 0, () => hasMoved)
    const events: string[] = []
    rpc.reconnect = () => events.push('reconnect')
    for (const { server } of ends) {
      server.handle('member/heartbeat', access, () => new Promise(() => undefined))
      server.handle('member/restart', access, async () => events.push('restart'))
    }
    while ((await countWithin(100))['member/heartbeat'] === 0);
    const announced = membership.announceRestart({ grace: seconds(30), leaves: false })
    await clock.advance(100)
    t.strictSame(events, hasMoved ? ['reconnect', 'restart'] : [])
    await Promise.all([announced, clock.advance(3000)])
    t.equal(events.at(-1), 'restart')
  }
})

const hangs = () => new Promise(() => undefined)
type Health = ReturnType<RpcClient['health']>
interface CutOffServer {
  respond: () => Promise<unknown>
  prepare: (health: { selected: Health; others: Health[] }) => void
}
const cutOffServers: Record<string, CutOffServer> = {
  'reports an overload': {
    respond: hangs,
    prepare: ({ selected }) => {
      selected.recordLoad(250)
    },
  },
  'is the only one that had a quorum in an earlier outage': {
    respond: hangs,
    prepare: ({ others }) => {
      for (const health of others) health.hasQuorum = false
    },
  },
  'responds with an error': {
    respond: () => Promise.reject(new MusterError('CLUSTER_INTERNAL', 'No cluster leader', { status: 500 })),
    prepare: () => undefined,
  },
}

for (const [description, { respond, prepare }] of Object.entries(cutOffServers)) {
  for (const method of ['restart', 'leave']) {
    t.test(
      `a ${method} reaches another server if the selected one has just been cut off and ${description}`,
      async t => {
        const { clock, rpc, pool, servers, ends, membership } = await connected(t, 8000)
        const [selected = '', ...others] = pool.selector.addresses()
        const cutAt = clock.monotonic()
        const received: string[] = []
        for (const [at, { server }] of ends.entries()) {
          const isCutOff = `${servers[at]?.address}:8301` === selected
          server.handle('server/age', access, async () => ({ age: isCutOff ? clock.monotonic() - cutAt - 500 : 0 }))
          server.handle(`member/${method}`, access, isCutOff ? respond : async () => received.push(method))
        }
        const stopped =
          method === 'leave' ? membership.leave() : membership.announceRestart({ grace: seconds(30), leaves: false })
        const settled = stopped.catch(() => undefined)
        for (let step = 0; step < 130; step++) {
          if (clock.monotonic() - cutAt < 2100)
            prepare({ selected: rpc.health(selected), others: others.map(one => rpc.health(one)) })
          await clock.advance(100)
        }
        await settled
        t.strictSame(received, [method])
      },
    )
  }
}

t.test('an agent without servers does not wait to announce its restart', async t => {
  const { clock, membership, killServers } = await connected(t, 8000)
  killServers()
  await clock.advance(10_000)
  let failure: unknown
  membership.announceRestart({ grace: seconds(30), leaves: false }).catch((error: unknown) => (failure = error))
  await clock.advance(1600)
  t.match(failure, { code: 'CLUSTER_UNREACHABLE' })
})

t.test('a search for servers queries fewer members in a large cluster', async t => {
  for (const [others, queried] of [
    [2, 2],
    [512, 16],
    [513, 3],
  ] as const) {
    const { countWithin, killServers } = await connected(t, 64_000, others)
    killServers()
    // A search sends its handshakes at once.
    const bursts = []
    for (let step = 0; step < 300; step++) bursts.push((await countWithin(500))['join/hello'] ?? 0)
    t.equal(Math.max(...bursts), queried, `${others} members`)
  }
})

t.test("only a server's handshake makes a client agent check its servers early", async t => {
  const { clock, network, countWithin, killServers } = await connected(t, 64_000)
  killServers()
  await clock.advance(60_000)
  while ((await countWithin(100))['server/age'] === 0);
  await clock.advance(100)
  const { client } = network.open('10.0.1.2:8301')
  for (const [from, checks] of [
    [agentInfo('c2', 'c2', { address: '10.0.1.2' }), 0],
    [serverInfo('s1', 'a1', { address: '10.0.0.1' }), 3],
  ] as const) {
    const [sent] = await Promise.all([
      countWithin(100),
      client.call('10.0.1.1:8301', 'join/hello', { from, known: [] }),
    ])
    t.equal(sent['server/age'], checks, from.name)
  }
})

t.test('a client agent stops without waiting for heartbeats to time out at each server', async t => {
  const { clock, membership, countWithin, silenceServers } = await connected(t, 64_000)
  silenceServers()
  while ((await countWithin(100))['member/heartbeat'] === 0);
  const closed = membership.close().then(() => 'closed')
  t.equal(await Promise.race([closed, clock.advance(2600)]), 'closed')
})
