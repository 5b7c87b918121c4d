import type { AgentInfo, ServerInfo } from '../../cluster/index.js'
import type { RpcServer } from '../../cluster/rpc/index.js'
import { version } from '../../version.js'
import type { Settings } from '../../config/index.js'

/** Returns this agent's advertised info. The cluster ports are known only once they are bound. */
export function selfInfo(
  { nodeName, datacenter, advertiseAddr, advertiseAddrWan, ports, server, acl }: Settings,
  nodeId: string,
  rpcServer: RpcServer,
): AgentInfo {
  return {
    id: nodeId,
    name: nodeName,
    datacenter,
    address: advertiseAddr,
    wanAddress: advertiseAddrWan,
    server,
    build: version,
    ...(acl.enabled && { acls: true }),
    ports: { raft: server ? ports.server : 0, lan: rpcServer.ports.lan, wan: server ? rpcServer.ports.wan : 0 },
  }
}

/** {@link selfInfo} of a server. */
export const selfServer = (settings: Settings, nodeId: string, rpcServer: RpcServer): ServerInfo => ({
  ...selfInfo(settings, nodeId, rpcServer),
  server: true,
})
