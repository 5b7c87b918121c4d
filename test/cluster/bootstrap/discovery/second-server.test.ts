import t from 'tap'
import type { Enrollment } from '../../../../src/catalog/index.js'
import { registerSecondServerHandler } from '../../../../src/cluster/bootstrap/discovery/second-server.js'
import type { RpcHandler } from '../../../../src/cluster/rpc/index.js'
import { LightSignal } from '../../../../src/lib/async/light-signal.js'
import { callerWith } from '../../../support/caller.js'
import { unrestrictedPeer } from '../../../support/rpc-without-acls.js'
import { serverInfo } from '../../membership/samples.js'

/** Returns a function that sends a single server a join request, and the names of the servers that it admitted. */
function singleServer(enrollment?: Enrollment) {
  const admitted: string[] = []
  const handlers: RpcHandler[] = []
  registerSecondServerHandler(
    { handle: (_method, _requirements, handler) => void handlers.push(handler) },
    () => serverInfo('s1', '1'),
    async ({ name }) => void admitted.push(name),
    () => enrollment,
  )
  const join = (rules: string, datacenter = 'dc1') =>
    handlers[0]!(
      { server: serverInfo('s2', '2', { datacenter }) },
      { ...unrestrictedPeer, address: '', aborted: new LightSignal(), authorize: () => callerWith(rules) },
    )
  return { admitted, join }
}

t.test("a single-server cluster admits a second server only if the joining server's token has acl:write", async t => {
  const { admitted, join } = singleServer()
  await t.rejects(join('acl = "read" operator = "write" node_prefix "" { policy = "write" }'), { code: 'ACL_DENIED' })
  t.strictSame(admitted, [])
  t.match(await join('acl = "write"'), { wait: 'server s1 is moving its catalog to etcd' })
  t.strictSame(admitted, ['s2'])
})

t.test('a single server rejects a second server of another datacenter', async t => {
  const { admitted, join } = singleServer()
  await t.rejects(join('acl = "write"', 'dc2'), { code: 'CLUSTER_WRONG_DATACENTER' })
  t.strictSame(admitted, [])
})

t.test('a single server rejects a second server that was removed, whatever its token', async t => {
  const { admitted, join } = singleServer({ removeTime: 1 } as unknown as Enrollment)
  await t.rejects(join('acl = "write"'), /was removed/)
  t.strictSame(admitted, [])
})
