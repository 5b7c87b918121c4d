import type { Revision } from '../../store.js'

/**
 * etcd connection settings. Endpoints are `http(s)://host:port`, or `unix:///path/of/socket` for a local etcd. TLS
 * values are PEM.
 */
export interface EtcdConnection {
  readonly endpoints: readonly string[]
  readonly tls?: { readonly ca?: string; readonly cert?: string; readonly key?: string }
  readonly auth?: { readonly user: string; readonly password: string }
  /** Called when an endpoint responds, or with the reason if it cannot be connected to or rejects the user. */
  readonly onEndpointResult?: (endpoint: string, error: string | undefined) => void
  /** Receives a function that pauses the store's writes, for use during a planned etcd restart. */
  readonly setWritePauser?: (pauseWrites: PauseWrites) => void
}

/** Pauses writes and resolves once none are in flight. New writes wait until the returned function is called. */
export type PauseWrites = () => Promise<() => void>

/** `id` is etcd's member ID in hexadecimal. `name` is '' until the member first starts. */
export interface EtcdMember {
  readonly id: string
  readonly name: string
  readonly peerUrls: readonly string[]
  readonly learner: boolean
}

/** The status that one etcd process reports. `member`, `cluster` and `leader` ('' for none) are hexadecimal IDs. */
export interface EtcdStatus {
  readonly member: string
  readonly cluster: string
  readonly leader: string
  readonly learner: boolean
  readonly term: number
  readonly raftIndex: number
  readonly appliedIndex: number
  readonly revision: Revision
  readonly version: string
  /** Size of the database file in bytes. */
  readonly size: number
  /** Bytes in use by current values and uncompacted history. */
  readonly inUse: number
  /** Alarms raised anywhere in the cluster: NOSPACE, CORRUPT. */
  readonly alarms: readonly string[]
}
