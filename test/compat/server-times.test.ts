import t from 'tap'
import { registerServerTimes } from '../../src/compat/server-times.js'
import { createRpcClient } from '../../src/cluster/rpc/index.js'
import { FakeClock } from '../support/fake-clock.js'
import { testRpcServer } from '../support/rpc-server.js'

void t.test('the RPC server/times reports how long the server took for a linearizable read barrier', async t => {
  const clock = new FakeClock()
  const server = testRpcServer()
  registerServerTimes(server, { barrier: () => clock.advance(7) }, clock)
  await server.start()
  const rpc = createRpcClient({ clock: new FakeClock() })
  t.teardown(() => {
    rpc.close()
    return server.close()
  })
  t.strictSame(await rpc.call(`127.0.0.1:${server.ports.lan}`, 'server/times', {}, { timeout: 1000 }), { barrier: 7 })
})
