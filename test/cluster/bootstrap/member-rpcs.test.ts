import t from 'tap'
import { registerServerHandlers } from '../../../src/cluster/bootstrap/member-rpcs.js'
import { methods } from '../../../src/cluster/server-messages.js'
import type { RpcHandler } from '../../../src/cluster/rpc/index.js'
import { MusterError, errorMessage } from '../../../src/lib/errors.js'
import { callerAllowed } from '../../support/caller.js'
import { serverInfo } from '../membership/samples.js'

/** Sends a join request to a voter. Returns why it was rejected, or `permitted`. */
function join({ datacenter = 'dc1', isServer = false, isKnown = false, isRemoved = false, mayWriteAcls = false }) {
  const handlers = new Map<string, RpcHandler>()
  const group = {
    handle: (method: string, _requirements: unknown, handler: RpcHandler) => handlers.set(method, handler),
  }
  const deps = {
    context: {
      self: serverInfo('s1', '1'),
      record: { data: {} },
      etcdProcess: { clusterVersion: () => Promise.reject(new Error('permitted')) },
    },
    admission: { isKnown: async () => isKnown },
    cluster: () => 'id',
    rejectionOf: async () => (isRemoved ? new MusterError('ACL_DENIED', 'it was removed') : undefined),
  }
  registerServerHandlers(group as never, deps as never)
  const caller = { isServer: () => isServer, authorize: () => callerAllowed(...(mayWriteAcls ? ['acl:write'] : [])) }
  const server = serverInfo('s2', '2', { datacenter })
  const request = { server, token: 'attempt', peerUrl: 'http://10.0.0.2:8300', etcd: '3.5.0' }
  return Promise.resolve(handlers.get(methods.joinRaft.name)?.(request, caller as never)).catch(errorMessage)
}

void t.test('a voter admits only a server of its datacenter that is proven, known or has acl:write', async t => {
  t.match(await join({}), 'is new to this cluster')
  for (const proof of [{ isServer: true }, { isKnown: true }, { mayWriteAcls: true }]) {
    t.equal(await join(proof), 'permitted')
    t.match(await join({ ...proof, isRemoved: true }), 'was removed')
    t.match(await join({ ...proof, datacenter: 'dc2' }), 'dc2')
  }
})
