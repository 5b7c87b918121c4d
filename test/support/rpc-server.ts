import { systemClock } from '../../src/lib/async/clock.js'
import { createRpcServer, type RpcServer, type RpcServerOptions } from '../../src/cluster/rpc/index.js'
import { openCalls } from './open-calls.js'
import { RecordingLog } from './recording-log.js'
import { RecordingMetrics } from './recording-metrics.js'

/** Creates an RPC server without ACLs or a WAN port. Once started, it listens on a free port of 127.0.0.1. */
export function testRpcServer(parts: Partial<RpcServerOptions> & { readonly port?: number } = {}): RpcServer {
  const { port = 0, ...options } = parts
  return createRpcServer({
    lan: { bind: '127.0.0.1', port, allowed: [] },
    wan: { bind: '127.0.0.1', port: -1, allowed: [] },
    connectionsPerClient: 0,
    log: new RecordingLog(),
    authority: openCalls,
    metrics: new RecordingMetrics(),
    clock: systemClock,
    ...options,
  })
}
