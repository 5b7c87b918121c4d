// The RPCs between the servers of federated datacenters. In every message, `self` describes the sender.

import { fieldsOf } from '../../lib/data/plain-data.js'
import { isUuid } from '../../lib/text/uuid.js'
import { readCoordinate, type Coordinate } from '../../model/catalog/coordinate.js'
import { readServer } from '../server-messages.js'
import { invalidMessage, MessageReader } from '../rpc/index.js'
import type { ServerInfo } from '../types.js'

/** Maximum known servers across all datacenters. */
export const maxServers = 1024

export const methods = {
  /** Exchanges identities and lists of known servers. */
  hello: 'wan/hello',
  /** Checks liveness and returns the peer's current identity and coordinate. */
  ping: 'wan/ping',
  /** The caller is leaving permanently. */
  leave: 'wan/leave',
  /** Runs a prepared query in the peer's datacenter. */
  query: 'wan/query',
} as const

/** Body limit that fits {@link maxServers}. */
export const helloBodyLimit = maxServers * 1024

/** A handshake request or response: the sender and the servers it knows in all datacenters. */
export interface WanHello {
  readonly self: ServerInfo
  readonly servers: readonly ServerInfo[]
}

export interface WanPong {
  readonly self: ServerInfo
  readonly coordinate: Coordinate | undefined
}

function readWanServer(value: unknown): ServerInfo {
  const { clusterId } = fieldsOf(value)
  if (clusterId === undefined) return readServer(value)
  if (typeof clusterId !== 'string' || !isUuid(clusterId))
    throw invalidMessage('a server: its cluster ID is not a UUID')
  return { ...readServer(value), clusterId }
}

/** @throws MusterError CLUSTER_MESSAGE */
export function readWanHello(value: unknown): WanHello {
  const hello = new MessageReader(value, 'a WAN handshake')
  return { self: readSender(value), servers: hello.list('servers', maxServers, readWanServer) }
}

/**
 * Parses the sender of a message.
 * @throws MusterError CLUSTER_MESSAGE
 */
export const readSender = (value: unknown): ServerInfo =>
  readWanServer((value as { readonly self?: unknown } | null | undefined)?.self)

/** @throws MusterError CLUSTER_MESSAGE */
export const readPong = (value: unknown): WanPong => ({
  self: readSender(value),
  coordinate: readCoordinate((value as { readonly coordinate?: unknown }).coordinate),
})
