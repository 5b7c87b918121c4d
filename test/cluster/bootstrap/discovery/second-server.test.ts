import t, { type Test } from 'tap'
import { revokeMachine } from '../../../../src/acl/store/index.js'
import { registerSecondServerHandler } from '../../../../src/cluster/bootstrap/discovery/second-server.js'
import type { RpcHandler } from '../../../../src/cluster/rpc/index.js'
import { LightSignal } from '../../../../src/lib/async/light-signal.js'
import { addMember, newMachine } from '../../../acl/store/enrollments.js'
import { openCatalog } from '../../../catalog/samples.js'
import { callerWith } from '../../../support/caller.js'
import { unrestrictedPeer } from '../../../support/rpc-without-acls.js'
import { serverInfo } from '../../membership/samples.js'

/** Returns a function that sends a single server a join request, and the names of the servers that it admitted. */
async function singleServer(t: Test) {
  const { catalog } = await openCatalog(t)
  const admitted: string[] = []
  const handlers: RpcHandler[] = []
  registerSecondServerHandler(
    { handle: (_method, _requirements, handler) => void handlers.push(handler) },
    () => serverInfo('s1', '1'),
    async ({ name }) => void admitted.push(name),
    catalog,
  )
  const join = (rules: string, datacenter = 'dc1') =>
    handlers[0]!(
      {
        server: serverInfo('s2', '2', { datacenter }),
        peerUrl: 'http://10.0.0.2:8300',
        token: 'attempt',
        etcd: '3.5.0',
      },
      { ...unrestrictedPeer, address: '', aborted: new LightSignal(), authorize: () => callerWith(rules) },
    )
  return { catalog, admitted, join }
}

t.test("a single-server cluster admits a second server only if the joining server's token has acl:write", async t => {
  const { admitted, join } = await singleServer(t)
  await t.rejects(join('acl = "read" operator = "write" node_prefix "" { policy = "write" }'), { code: 'ACL_DENIED' })
  t.strictSame(admitted, [])
  t.match(await join('acl = "write"'), { wait: 'server s1 is moving its catalog to etcd' })
  t.strictSame(admitted, ['s2'])
})

t.test('a single server rejects a second server of another datacenter', async t => {
  const { admitted, join } = await singleServer(t)
  await t.rejects(join('acl = "write"', 'dc2'), { code: 'CLUSTER_WRONG_DATACENTER' })
  t.strictSame(admitted, [])
})

t.test(
  'a single server rejects a second server whose name is taken or that was removed, whatever its token',
  async t => {
    const { catalog, admitted, join } = await singleServer(t)
    await addMember(catalog, newMachine('s2'))
    await t.rejects(join('acl = "write"'), { code: 'CLUSTER_NAME_TAKEN' })
    await t.rejects(join(''), { code: 'ACL_DENIED' }, 'the member is named only to a permitted caller')
    await catalog.execute(
      revokeMachine({ node: 's2', datacenter: 'dc1', isSecondary: false }, serverInfo('s2', '2').id, 1),
    )
    await t.rejects(join('acl = "write"'), /was removed/)
    t.strictSame(admitted, [])
  },
)
