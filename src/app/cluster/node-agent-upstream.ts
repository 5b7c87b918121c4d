import { upstreamRoute, type Membership } from '../../cluster/index.js'
import { hostPort } from '../../lib/net/host-port.js'
import { sameName } from '../../lib/text/same-name.js'
import type { RpcClient } from '../../cluster/rpc/index.js'

/** Returns an upstream for a node's agent if the member is alive or leaving; a leaving agent still responds. */
export function nodeAgentUpstream(membership: Membership, client: RpcClient, node: string) {
  const member = membership
    .members()
    .find(({ name, status }) => (status === 'alive' || status === 'leaving') && sameName(name, node))
  return member === undefined
    ? undefined
    : upstreamRoute(client, { addresses: () => [hostPort(member.address, member.port)] })
}
