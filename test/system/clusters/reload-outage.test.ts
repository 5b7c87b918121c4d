import t from 'tap'
import { startCluster } from '../../support/cluster.js'

t.test('muster reload warns while its changes have not reached the catalog, and still exits with 0', async t => {
  const cluster = await startCluster(t, { servers: 1, clients: 1 })
  const [server] = cluster.servers
  const [client] = cluster.clients
  if (server === undefined || client === undefined) throw new Error('no agents')
  client.write('web.json', { service: { name: 'web', port: 80 } })
  t.match(await client.cli('reload'), { code: 0, err: /^$/ })

  await server.crash()
  client.write('web.json', { service: { name: 'web', port: 81 } })
  t.match(await client.cli('reload'), { code: 0, err: /sync-pending.*have not reached the catalog/ })
  const response = await client.api('/v1/agent/reload', { method: 'PUT' })
  t.match([response.status, response.headers.get('x-muster-warning')], [200, 'have not reached the catalog'])
})
