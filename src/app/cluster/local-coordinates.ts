import type { CoordinateUpdate } from '../../catalog/index.js'
import { Coordinates, datacenterSize, type Membership } from '../../cluster/index.js'
import type { RpcClient } from '../../cluster/rpc/index.js'
import type { ClusterDeps } from './deps.js'

/** Opens this agent's network coordinate, which closes with the agent. `send` publishes each update. */
export function openCoordinates(
  { settings, nodeId, rpc, clock, random, log, closers }: ClusterDeps,
  membership: Membership,
  send: (update: CoordinateUpdate) => Promise<void>,
  client: Pick<RpcClient, 'call'> = rpc.agentRpc,
): Coordinates {
  const coordinates = new Coordinates({
    enabled: !settings.cluster.disableCoordinates,
    id: nodeId,
    node: settings.nodeName,
    members: () => membership.members(),
    datacenterSize: () => datacenterSize(membership),
    server: rpc.server,
    client,
    send,
    clock,
    random,
    log: log.child('coordinates'),
  })
  closers.own('coordinates', coordinates)
  return coordinates
}
