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

/**
 * Administers an etcd cluster through one member. Rejects with STORE_NO_LEADER without a quorum, STORE_UNREACHABLE if
 * no endpoint responds, and otherwise STORE_REFUSED with etcd's reason. Every call has a timeout.
 */
export interface EtcdAdmin {
  /** Works without a quorum. */
  status(): Promise<EtcdStatus>
  /** If `linearizable` is false, reads this member's local state without a quorum. */
  members(linearizable: boolean): Promise<readonly EtcdMember[]>
  addLearner(
    peerUrls: readonly string[],
  ): Promise<{ readonly member: EtcdMember; readonly members: readonly EtcdMember[] }>
  /** Rejects with STORE_REFUSED until the learner has caught up. */
  promote(id: string): Promise<void>
  remove(id: string): Promise<void>
  /** Replaces a member's peer URLs. */
  update(id: string, peerUrls: readonly string[]): Promise<void>
  /** Must be sent to the Raft leader. */
  moveLeader(to: string): Promise<void>
  /** Clears the NOSPACE alarm on all members. */
  clearNoSpaceAlarm(): Promise<void>
  /** Discards history before a revision and resolves when done. An already compacted revision is not an error. */
  compact(at: Revision): Promise<void>
  /** Returns the free space in this member's database file to the file system. The member is unresponsive meanwhile. */
  defragment(): Promise<void>
  close(): void
}
