// The RPCs between the servers of federated datacenters. In every message, `self` describes the sender.

import { isUuid } from '../../lib/text/uuid.js'
import { anything, checked, number, object, optional, orElse, string, type Decoded } from '../../lib/json/decoders.js'
import { readCoordinate } from '../../model/catalog/coordinate.js'
import type { ServerInfo } from '../types.js'
import { serverInfo } from '../agent-info.js'
import { readInstances, readServiceQuery } from '../../catalog/index.js'
import { items, RpcMethod } from '../rpc/index.js'

/** Maximum known servers across all datacenters. */
export const maxServers = 1024

/** Body limit that fits {@link maxServers}. */
export const helloBodyLimit = maxServers * 1024

const clusterOfServer = object({ clusterId: optional(checked(string, 'a UUID', isUuid)) })
const wanServer = (value: unknown): ServerInfo => ({ ...serverInfo(value), ...clusterOfServer(value) })

/** A handshake request or response: the sender and the servers it knows in all datacenters. */
const hello = object({ self: wanServer, servers: items(wanServer, maxServers) })
export type WanHello = Decoded<typeof hello>

const sender = object({ self: wanServer })

export const methods = {
  /** Exchanges identities and lists of known servers. */
  hello: new RpcMethod('wan/hello', hello, hello),
  /** Checks liveness and returns the peer's current identity and coordinate. */
  ping: new RpcMethod('wan/ping', sender, object({ self: wanServer, coordinate: readCoordinate })),
  /** The caller is leaving permanently. */
  leave: new RpcMethod('wan/leave', sender, anything),
  /** Runs a prepared query in the peer's datacenter. */
  query: new RpcMethod('wan/query', object({ query: readServiceQuery, limit: orElse(number, 0) }), readInstances),
}
