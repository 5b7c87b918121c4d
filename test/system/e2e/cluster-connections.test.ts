import { once } from 'node:events'
import net from 'node:net'
import t from 'tap'
import { startAgent } from '../../support/agent-process.js'
import { until } from '../../support/until.js'

void t.test('limits.rpc_max_conns_per_client is the number of connections that one address gets', async t => {
  const agent = await startAgent(t, {
    conf: { 'agent.json': { limits: { rpc_max_conns_per_client: 3 } } },
    // Another test's agent may hold the default port.
    flags: ['-serf-lan-port=0', '-serf-wan-port=0'],
  })
  const { Member } = (await (await agent.api('/v1/agent/self')).json()) as { Member: { Addr: string; Port: number } }
  const statuses: string[] = []
  for (let i = 0; i < 4; i++) {
    const socket = net.connect(Member.Port, Member.Addr)
    t.teardown(() => socket.destroy())
    socket.write('HEAD / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: muster-multiplex\r\n\r\n')
    statuses.push(
      await once(socket, 'data').then(
        ([chunk]) => String(chunk).slice(9, 12),
        () => 'reset',
      ),
    )
  }
  t.strictSame(statuses, ['101', '101', '101', 'reset'])
  t.ok(await until('the setting is named', () => agent.output().includes('raise limits.rpc_max_conns_per_client')))
})
