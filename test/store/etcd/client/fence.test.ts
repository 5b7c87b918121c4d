import t from 'tap'
import { Fence } from '../../../../src/store/etcd/client/commit/fence.js'
import type { EtcdClient } from '../../../../src/store/etcd/client/etcd-client.js'
import { Keyspace } from '../../../../src/store/etcd/client/keyspace.js'

t.test(
  'Fence.refresh() rereads both the version and the revision of the etcd key that guards writes in flight',
  async t => {
    // A write with an unknown outcome is retried once the watch has reached that revision.
    const client = { call: () => Promise.resolve({ kvs: [{ version: 2, modRevision: 90 }] }) } as unknown as EtcdClient
    const fence = new Fence(client, new Keyspace('muster/'), 's1')
    await fence.refresh()
    t.strictSame([fence.version, fence.revision], [2, 90])
  },
)
