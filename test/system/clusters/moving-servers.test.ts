import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startCluster } from '../../support/cluster.js'
import { loopbackHost } from '../../support/agent-host.js'
import { until } from '../../support/until.js'

t.test('a cluster survives server address changes and the loss of two of three servers', async t => {
  const cluster = await startCluster(t, { servers: 3, clients: 1 })
  const [client] = cluster.clients
  await (await cluster.leader()).put('/v1/kv/x', 'kept')

  await t.test('servers can change their address one at a time while the others maintain quorum', async t => {
    for (const server of cluster.servers) {
      await server.stop()
      server.host = await loopbackHost()
      await server.start()
      await cluster.leader()
      await cluster.waitForMembers(Object.fromEntries(cluster.agents.map(agent => [agent.name, 'alive' as const])))
      await until('the server votes at its new address', async () =>
        (await client?.get<string[]>('/v1/status/peers'))?.includes(`${server.address}:8300`),
      )
      t.equal(await (await server.api('/v1/kv/x?raw&consistent')).text(), 'kept')
      // The client agent learns each new address from its heartbeats. If it missed all of them, it would know no
      // server.
      if (client !== undefined)
        await until('the client agent has persisted the new address', () =>
          fs.readFileSync(path.join(client.dataDir, 'known-servers.json'), 'utf8').includes(`"${server.address}"`),
        )
    }
  })

  await t.test('peers.json recovers a cluster from the last server after two of three are lost', async t => {
    const [last, ...lost] = cluster.servers
    if (last === undefined) throw new Error('no server')
    await until('the key is replicated', async () => (await (await last.api('/v1/kv/x?raw&stale')).text()) === 'kept')
    await Promise.all(lost.map(server => server.crash()))
    await until('there is no leader any more', async () => (await last.get('/v1/status/leader')) === '')
    await last.stop()
    last.flags = []
    const file = path.join(last.dataDir, 'raft', 'peers.json')
    fs.mkdirSync(path.dirname(file), { recursive: true })
    fs.writeFileSync(file, JSON.stringify([`${last.address}:8300`]))
    await last.start()
    t.equal(await cluster.leader([last]), last)
    t.equal(await (await last.api('/v1/kv/x?raw&consistent')).text(), 'kept')
    t.notOk(fs.existsSync(file), 'the file is deleted')
    t.match((await last.cli('changes')).out, / gap .*recovered from raft\/peers.json/)
    await last.put('/v1/kv/x', 'and changed')
    t.strictSame(await last.get('/v1/status/peers'), [`${last.address}:8300`])
  })
})
