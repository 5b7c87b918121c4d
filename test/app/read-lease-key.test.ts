import t from 'tap'
import type { Catalog } from '../../src/catalog/index.js'
import { merge } from '../../src/config/combine/merge.js'
import { resolve } from '../../src/config/resolve/index.js'
import type { RoleDeps } from '../../src/app/roles/role.js'
import { sharedPeers } from '../../src/app/roles/shared-store.js'
import { testRpcServer } from '../support/rpc-server.js'

void t.test('performance.read_lease decides whether a server competes for the lease for quorum-free reads', async t => {
  const catalog = { members: { servers: () => [] } } as unknown as Catalog
  for (const [performance, offers] of [
    [{}, true],
    [{ read_lease: false }, false],
  ] as const) {
    const { settings } = resolve(merge([{ value: { performance } }]), {
      hostname: 'host-1',
      dev: false,
      interfaces: () => [],
      kindOf: () => 'nothing',
    })
    const server = testRpcServer()
    const peers = sharedPeers({ settings, nodeId: 'id', rpc: { server } } as unknown as RoleDeps, () => catalog)
    await server.start()
    t.teardown(() => server.close())
    t.equal(peers.address() !== '', offers, JSON.stringify(performance))
  }
})
