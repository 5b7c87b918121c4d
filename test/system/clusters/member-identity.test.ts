import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { newCluster, startCluster, type MemberEntry } from '../../support/cluster.js'
import { until } from '../../support/until.js'

t.test('a renamed agent remains the same node, and a duplicate name is rejected until its lease expires', async t => {
  const cluster = await startCluster(t, { servers: 1, clients: 1 })
  const [client] = cluster.clients
  const [server] = cluster.servers
  if (client === undefined || server === undefined) throw new Error('no agents')
  const id = fs.readFileSync(path.join(client.dataDir, 'node-id'), 'utf8').trim()
  await client.crash()
  client.flags = [...client.flags, '-node=renamed']
  await client.start()
  await until('the member is listed once, under its new name', async () => {
    const members = await server.get<MemberEntry[]>('/v1/agent/members')
    return members.length === 2 && members.some(member => member.Name === 'renamed' && member.Tags.id === id)
  })
  t.strictSame(
    (await server.get<{ Node: string }[]>('/v1/catalog/nodes')).map(node => node.Node),
    ['renamed', 's1'],
  )

  const rival = await cluster.add({ name: 'rival', role: 'client', flags: [...client.flags] })
  await rival.start().catch(() => undefined)
  await until('the rival logs the conflict and the wait', () => /renamed[^\n]* \d+ ?s/.test(rival.output))
  await client.crash()
  await until('the rival gets the name once the lease has expired', async () => {
    if (!rival.running) await rival.start().catch(() => undefined)
    const members = await server.get<MemberEntry[]>('/v1/agent/members')
    return members.some(member => member.Name === 'renamed' && member.Tags.id !== id && member.Status === 1)
  })
})

t.test('muster join on a server adds a client agent, and reports an unreachable address', async t => {
  const cluster = newCluster(t)
  const one = await (await cluster.add({ name: 'one', role: 'server', expect: 1 })).start()
  const client = await (await cluster.add({ name: 'client', role: 'client' })).start()
  t.match(
    (await one.cli('join', client.address)).out,
    /Successfully joined cluster by contacting 1 nodes/,
    'a server may join a client as well',
  )
  await cluster.waitForMembers({ one: 'alive', client: 'alive' })
  t.match((await one.cli('join', '127.0.0.1:1')).err, /Error joining address '127\.0\.0\.1:1'/)
})
