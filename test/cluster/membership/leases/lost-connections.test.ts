import t from 'tap'
import { registerProbeHandler } from '../../../../src/cluster/membership/probes/probe.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { agentInfo, fakeRpcNetwork, fakeRpcServer, heartbeatOf, pass, serverInfo, startServer } from '../samples.js'

void t.test('a dead agent whose connection closed is marked as failed long before its lease expires', async t => {
  const fake = new FakeClock()
  const network = fakeRpcNetwork()
  const server = await startServer(t, serverInfo('s1', 'a'), { fake, network })
  const agents = Array.from({ length: 260 }, (_, i) =>
    agentInfo(`c${i}`, String(i + 1000), { address: `127.0.${i >> 7}.${(i & 127) + 10}` }),
  )
  const beat = (agent = agentInfo('', '')) =>
    server.calls.call('member/heartbeat', { ...heartbeatOf(agent), probeKey: 'key' })
  for (const agent of agents) await beat(agent)
  const [gone, back, slow, held] = agents.slice(-4)
  for (const agent of [gone, back, slow, held]) t.match(await beat(agent), { ttl: 24_000 })
  const there = fakeRpcServer()
  registerProbeHandler(there.server, { probeKey: 'key', isMember: () => true, statusReport: () => undefined })
  network.endpoints.set(`${slow?.address}:8301`, there)
  for (const agent of [gone, back, slow]) server.membership.connectionLost(agent?.name ?? '')
  server.membership.connectionLost('nobody')
  const memberStates = () =>
    [gone, back, slow, held].map(agent => server.membership.members().find(({ id }) => id === agent?.id)?.status)
  await pass(fake, 5000)
  await beat(back)
  t.strictSame(memberStates(), ['alive', 'alive', 'alive', 'alive'])
  await pass(fake, 4000)
  t.strictSame(
    memberStates(),
    ['failed', 'alive', 'alive', 'alive'],
    'only the dead agent has failed, after the 8 s timeout of a small cluster',
  )
  await pass(fake, 13_000)
  t.strictSame(memberStates(), ['failed', 'alive', 'alive', 'alive'])
  await pass(fake, 3500)
  t.strictSame(
    memberStates(),
    ['failed', 'alive', 'alive', 'failed'],
    'an agent that only went silent fails when its lease expires, and one that responds to probes stays alive',
  )
})

void t.test('an agent that closed its connection to an overloaded server retains its whole lease', async t => {
  const fake = new FakeClock()
  const server = await startServer(t, serverInfo('s1', 'a'), { fake, network: fakeRpcNetwork() })
  const agents = Array.from({ length: 260 }, (_, i) =>
    agentInfo(`c${i}`, String(i + 1000), { address: `127.0.${i >> 7}.${(i & 127) + 10}` }),
  )
  for (const agent of agents) await server.calls.call('member/heartbeat', heartbeatOf(agent))
  const { name = '', id = '' } = agents.at(-1) ?? {}
  fake.stall(1100)
  server.membership.connectionLost(name)
  await pass(fake, 15_000)
  t.ok(server.catalog.livenessMarkers.get(id))
})
