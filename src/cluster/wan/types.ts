// The interfaces of WAN federation, through which the servers of different datacenters find and call each other.

import type { AutoJoin } from '../../auto-join/index.js'
import type { CatalogReads } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { Duration } from '../../lib/time/duration.js'
import type { MusterError } from '../../lib/errors.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { RpcClient, RpcServer } from '../rpc/index.js'
import type { MemberStatus, ServerInfo } from '../types.js'

/** The stored list of other datacenters' servers. All servers of this datacenter share it, and it survives restarts. */
export interface WanServerStore {
  servers(): readonly ServerInfo[]
  /** Calls `listener` after each change, until closed. */
  watch(listener: () => void): { close(): void }
  put(server: ServerInfo): Promise<void>
  /** Renews an unchanged record: records that are not renewed expire. */
  renew(server: ServerInfo): Promise<void>
  remove(server: ServerInfo): Promise<void>
}

/** Only servers take part in the WAN; client agents go through them. */
export interface WanOptions {
  /** Returns this server, with its cluster ID and its WAN port (0: the WAN is disabled). Called on each use. */
  readonly self: () => ServerInfo
  /** The member servers of this datacenter, possibly including this one. */
  readonly lanServers: () => readonly (ServerInfo & { readonly status?: MemberStatus })[]
  /** Whether the cluster has rejected this server as a clone. It must then not act under its original's ID. */
  readonly isClone?: () => boolean
  readonly server: RpcServer
  readonly client: RpcClient
  /** The ACL token sent to servers of other datacenters if ACLs are enabled; '' for none. */
  readonly token?: () => string
  /** `barrier` resolves once reads reflect every write that was acknowledged before the call. */
  readonly catalog: CatalogReads & { barrier(): Promise<void> }
  readonly serverStore: WanServerStore
  /** `start_join_wan` is tried once and logged; `retry_join_wan` is retried until an address responds. */
  readonly startJoin: readonly string[]
  readonly retryJoin: readonly string[]
  /** The entries of `retry_join_wan` whose addresses must be looked up, as in cloud auto-join. */
  readonly autoJoin?: AutoJoin | undefined
  readonly retryInterval: Duration
  /** 0 means unlimited. */
  readonly retryMax: number
  /**
   * Called when `retry_join_wan` runs out of attempts, so that the agent can exit as Consul does. If omitted, the
   * failure is only logged.
   */
  readonly onJoinExhausted?: (error: MusterError) => void
  /** How long servers that failed or left stay listed (`reconnect_timeout_wan`). */
  readonly reconnectTimeout: Duration
  /** Resolves a host name. Defaults to the system resolver. */
  readonly resolve?: (host: string) => Promise<readonly string[]>
  readonly clock: Clock
  /** Returns a number in [0, 1). */
  readonly random: () => number
  readonly log: Logger
}
