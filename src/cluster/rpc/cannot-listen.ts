import { MusterError, errorMessage } from '../../lib/errors.js'
import { hostPort } from '../../lib/net/host-port.js'
import { listenErrorHint } from '../../lib/net/listen-hint.js'
import type { RpcPort } from './types.js'

/** Returns the error for a cluster port that cannot be opened, with a hint that names the relevant config keys. */
export function cannotListen(portName: RpcPort, bind: string, port: number, cause: unknown): MusterError {
  const [addressKeys, portKey, name] =
    portName === 'lan'
      ? [
          'bind_addr (-bind) or serf_lan (-serf-lan-bind)',
          'ports.serf_lan (-serf-lan-port)',
          'agents (the cluster port)',
        ]
      : [
          'bind_addr (-bind) or serf_wan (-serf-wan-bind)',
          'ports.serf_wan (-serf-wan-port)',
          'other datacenters (the WAN port)',
        ]
  return new MusterError(
    'CLUSTER_LISTEN',
    `cannot listen for ${name} on ${hostPort(bind, port)}: ${errorMessage(cause)}`,
    {
      cause,
      hint: listenErrorHint(cause, { host: bind, addressKeys, portKey }),
    },
  )
}
