import { systemClock } from '../../src/lib/async/clock.js'
import { createRpcServer, type RpcServer, type RpcServerOptions } from '../../src/cluster/rpc/index.js'
import { allowAllAuthorizer } from './rpc-without-acls.js'
import { RecordingLog } from './recording-log.js'
import { RecordingMetrics } from './recording-metrics.js'

/** Creates an RPC server without ACLs or a WAN port. Once started, it listens on a free port of 127.0.0.1. */
export function testRpcServer(overrides: Partial<RpcServerOptions> & { readonly port?: number } = {}): RpcServer {
  const { port = 0, ...options } = overrides
  return createRpcServer({
    lan: { bind: '127.0.0.1', port, allowed: [] },
    wan: { bind: '127.0.0.1', port: -1, allowed: [] },
    connectionsPerClient: 0,
    log: new RecordingLog(),
    authorizer: allowAllAuthorizer,
    metrics: new RecordingMetrics(),
    clock: systemClock,
    ...options,
  })
}
