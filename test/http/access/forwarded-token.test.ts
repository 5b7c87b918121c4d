import t from 'tap'
import { upstreamRoute } from '../../../src/cluster/index.js'
import { createRpcClient } from '../../../src/cluster/rpc/index.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { testRpcServer } from '../../support/rpc-server.js'
import { testSelector } from '../../support/selector.js'
import { serve } from '../support/serve.js'
import { settingsWith } from '../support/settings.js'
import { ids, startWorld } from './world.js'

void t.test('a client agent forwards a request with its default token only if the request has none', async t => {
  const world = await startWorld(t)
  const server = testRpcServer()
  server.serveApi(world.server.serve)
  await server.start()
  const rpc = createRpcClient({ clock: systemClock })
  const servers = testSelector(rpc, () => [`127.0.0.1:${server.ports.lan}`])
  servers.start()
  t.teardown(() => {
    servers.close()
    rpc.close()
    return server.close()
  })
  const { acl } = settingsWith()
  const { put } = await serve(
    t,
    { server: false, acl: { ...acl, tokens: { ...acl.tokens, default: ids.manager } } },
    { acl: true, forward: { servers: upstreamRoute(rpc, servers) } },
  )
  const weak = await world.holder('')
  t.equal((await put('/v1/kv/a', 'x')).status, 200)
  for (const headers of [{ 'X-Consul-Token': weak }, { Authorization: `Bearer ${weak}` }])
    t.equal((await put('/v1/kv/a', 'x', { headers })).status, 403)
})
