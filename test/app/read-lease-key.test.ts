import t from 'tap'
import type { Catalog } from '../../src/catalog/index.js'
import { merge } from '../../src/config/combine/merge.js'
import { resolve } from '../../src/config/resolve/index.js'
import type { RoleDeps } from '../../src/app/roles/role.js'
import { sharedPeers } from '../../src/app/roles/shared-store.js'
import { version } from '../../src/version.js'
import { testRpcServer } from '../support/rpc-server.js'

void t.test(
  'a server competes for the read lease only with performance.read_lease, and if no server is outdated',
  async t => {
    for (const [performance, build, state, offers] of [
      [{}, version, 'alive', true],
      [{ read_lease: false }, version, 'alive', false],
      [{}, '0.1.0', 'alive', false],
      [{}, '0.1.0', 'failed', false],
      [{}, '0.1.0', 'left', true],
    ] as const) {
      const catalog = { members: { servers: () => [{ info: { build }, state }] } } as unknown as Catalog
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
      t.equal(peers.address() !== '', offers, JSON.stringify([performance, build, state]))
    }
  },
)
