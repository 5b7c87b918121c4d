import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { until } from '../../support/until.js'
import { startSingleServer } from './single-server.js'

t.test(
  'an agent that became a client agent by joining stays one after a restart without flags, and can join again',
  async t => {
    const { cluster, server } = await startSingleServer(t)
    const statusOf = async (name: string): Promise<number | undefined> =>
      (await server.get<{ Name: string; Status: number }[]>('/v1/agent/members')).find(member => member.Name === name)
        ?.Status
    const quick = { 'a.json': { performance: { leave_drain_time: '0s' } } }
    const joinedByApi = await (await cluster.add({ name: 'told', role: 'unconfigured', conf: quick })).start()
    await joinedByApi.put(`/v1/agent/join/${server.address}`)
    const configured = await (
      await cluster.add({ name: 'configured', role: 'unconfigured', conf: quick, flags: [`-join=${server.address}`] })
    ).start()
    for (const agent of [joinedByApi, configured]) {
      await until('the agent is alive', async () => (await statusOf(agent.name)) === 1)
      await until('it is a client agent', async () => (await agent.cli('info')).out.includes('server = false\n'))
      t.equal(await agent.stop('SIGTERM'), 0, 'it leaves')
      await until('the agent has left', async () => (await statusOf(agent.name)) === 3)
      agent.flags = ['-rejoin']
      await agent.start()
      await until('the agent has rejoined by itself', async () => (await statusOf(agent.name)) === 1)
      t.match(await agent.get('/v1/agent/self'), { Config: { Server: false } })
      await agent.stop('SIGINT')
      agent.flags = []
      await agent.start()
      t.match(await agent.get('/v1/agent/self'), { Config: { Server: false } }, 'it stays a client agent without flags')
      t.equal((await server.cli('join', agent.address)).code, 0, 'the server can join it')
      await until('the agent is alive again', async () => (await statusOf(agent.name)) === 1)
    }
    // Without known servers, it can only be joined from the other side.
    await joinedByApi.stop('SIGTERM')
    await until('the agent has left', async () => (await statusOf(joinedByApi.name)) === 3)
    fs.rmSync(path.join(joinedByApi.dataDir, 'known-servers.json'))
    fs.writeFileSync(path.join(joinedByApi.dataDir, 'role.json'), '{"role":"client","joined":[]}')
    await joinedByApi.start()
    t.equal((await server.cli('join', joinedByApi.address)).code, 0)
    await until('the server has joined the agent', async () => (await statusOf(joinedByApi.name)) === 1)
  },
)

t.test('a leave request right after a join marks the agent as left on the server', async t => {
  const { cluster, server } = await startSingleServer(t)
  const agent = await (
    await cluster.add({
      name: 'brief',
      role: 'unconfigured',
      conf: { 'a.json': { performance: { leave_drain_time: '0s' } } },
    })
  ).start()
  await agent.put(`/v1/agent/join/${server.address}`)
  await agent.put('/v1/agent/leave')
  const members = await server.get<{ Name: string; Status: number }[]>('/v1/agent/members')
  t.match(
    members.find(({ Name }) => Name === 'brief'),
    { Status: 3 },
  )
})
