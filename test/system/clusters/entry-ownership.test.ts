import t from 'tap'
import { startCluster } from '../../support/cluster.js'
import { until } from '../../support/until.js'

// Cluster guarantees that muster gives and Consul does not.

t.test('the agent that registered a service remains its owner when other agents change the service', async t => {
  const cluster = await startCluster(t, { servers: 1, clients: 2 })
  const [owner, other] = cluster.clients
  const [server] = cluster.servers
  if (owner === undefined || other === undefined || server === undefined) throw new Error('no agents')

  await t.test(
    "deregistering a service through another agent reaches the owning agent, and lasts across the owner's restart",
    async t => {
      await owner.put('/v1/agent/service/register', { ID: 'web1', Name: 'web', Port: 80 })
      await until('web1 is listed', async () => (await other.get<unknown[]>('/v1/catalog/service/web')).length === 1)
      const removed = await other.cli('services', 'deregister', '-id=web1')
      t.equal(removed.code, 0, removed.err)
      t.strictSame(await server.get('/v1/catalog/service/web'), [], 'at once')
      t.notOk('web1' in (await owner.get<object>('/v1/agent/services')))
      // An agent runs a full sync when it starts.
      await owner.crash()
      await owner.start()
      await cluster.waitForMembers({ s1: 'alive', c1: 'alive', c2: 'alive' })
      t.strictSame(await server.get('/v1/catalog/service/web'), [], 'the owner does not register it again')
    },
  )

  await t.test(
    "a service written to the catalog under a live agent's node gets a warning; the agent removes it and logs that",
    async t => {
      const {
        Member: { Addr },
      } = await owner.get<{ Member: { Addr: string } }>('/v1/agent/self')
      const response = await server.api('/v1/catalog/register', {
        method: 'PUT',
        body: JSON.stringify({ Node: 'c1', Address: Addr, Service: { ID: 'foreign', Service: 'foreign', Port: 1 } }),
      })
      t.equal(response.status, 200)
      t.match(response.headers.get('x-muster-warning'), /c1/)
      await owner.put('/v1/agent/service/register', { Name: 'own' })
      await owner.crash()
      await owner.start()
      await until(
        'the foreign service is removed from the catalog',
        async () => (await server.get<unknown[]>('/v1/catalog/service/foreign')).length === 0,
      )
      await until('the owner logs the removal', () => owner.output.includes('foreign'))
    },
  )
})
