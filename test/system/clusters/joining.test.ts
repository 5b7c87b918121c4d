import net from 'node:net'
import t from 'tap'
import { until } from '../../support/until.js'
import { startSingleServer } from './single-server.js'

t.test('retry_join with a host name that has several addresses joins through the reachable one', async t => {
  const { cluster, server } = await startSingleServer(t)
  // `localhost` also resolves to ::1, where nothing listens. On 127.0.0.1, a proxy forwards to the server.
  const port = 8301
  const bridge = net.createServer(socket => {
    socket
      .pipe(net.connect(port, server.address))
      .on('error', () => {
        socket.destroy()
      })
      .pipe(socket)
      .on('error', () => {
        socket.destroy()
      })
  })
  await new Promise<void>(resolve => {
    bridge.listen(0, '127.0.0.1', resolve)
  })
  t.teardown(() => {
    bridge.close()
  })
  const { port: bridged } = bridge.address() as net.AddressInfo
  const client = await cluster.add({
    name: 'c1',
    role: 'client',
    flags: [`-retry-join=localhost:${bridged}`, '-retry-interval=1s'],
  })
  await client.start()
  await cluster.waitForMembers({ s1: 'alive', c1: 'alive' })
  await client.stop()
})

t.test('an agent is a member once its join request returns, and a live agent refutes a force-leave', async t => {
  const { cluster, server } = await startSingleServer(t)
  for (const role of ['unconfigured', 'client'] as const) {
    const agent = await (await cluster.add({ name: role, role })).start()
    await agent.put(`/v1/agent/join/${server.address}`)
    const status = async (): Promise<number | undefined> =>
      (await server.get<{ Name: string; Status: number }[]>('/v1/agent/members')).find(member => member.Name === role)
        ?.Status
    t.equal(await status(), 1)
    await server.put(`/v1/agent/force-leave/${role}`)
    t.equal(await status(), 2)
    await until('the agent has refuted the force-leave', async () => (await status()) === 1)
  }
  const taken = await (await cluster.add({ name: 'unconfigured', role: 'unconfigured' })).start()
  await t.rejects(
    taken.put(`/v1/agent/join/${server.address}`),
    /unconfigured/,
    'a name in use is rejected before anything is changed',
  )
  t.match(await taken.get('/v1/agent/self'), { Config: { Server: true } })
})
