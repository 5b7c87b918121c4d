import t from 'tap'
import { openToAgents } from '../../../src/cluster/index.js'
import { createRpcClient } from '../../../src/cluster/rpc/index.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { deferred } from '../../../src/lib/async/deferred.js'
import { testRpcServer } from '../../support/rpc-server.js'

void t.test('a server that holds lookups serves its other RPCs, and the lookups afterwards', async t => {
  const server = testRpcServer({})
  const client = createRpcClient({ clock: systemClock })
  const registered = deferred()
  let state = 'previous'
  server.holdLookups(registered.promise)
  server.handle('test/lookup', { ...openToAgents, isLookup: true }, async () => state)
  server.handle('test/other', openToAgents, async () => state)
  await server.start()
  t.teardown(async () => {
    client.close()
    await server.close()
  })
  const call = (method: string) => client.call(`127.0.0.1:${server.ports.lan}`, method, {}, { timeout: 60_000 })
  await call('test/other')
  // Both requests use the open connection, so the server reads the lookup first.
  const lookup = call('test/lookup')
  t.equal(await call('test/other'), 'previous')
  state = 'current'
  registered.resolve()
  t.equal(await lookup, 'current')
})
