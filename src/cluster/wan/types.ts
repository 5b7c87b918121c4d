// The interfaces of WAN federation, through which the servers of different datacenters find and call each other.

import type { AutoJoin } from '../../auto-join/index.js'
import type { CatalogReads, RemoteDatacenters } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { Coordinate } from '../../model/catalog/coordinate.js'
import type { Duration } from '../../lib/time/duration.js'
import type { MusterError } from '../../lib/errors.js'
import type { Problem } from '../../lib/problem.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { DatacenterCoordinates } from '../coordinates/types.js'
import type { RequestRoute, RpcClient, RpcServer } from '../rpc/index.js'
import type { ServerSelector } from '../server-selector.js'
import type { Member, MemberStatus, ServerInfo } from '../types.js'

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

/**
 * The datacenters federated through `join -wan`. Everything except `join` is served from memory, even without a leader.
 */
export interface Wan {
  /** Starts watching the stored server list, pinging and joining. */
  start(): void
  /** Servers of all datacenters, this one included: `node.datacenter` with WAN addresses and ports. */
  members(): readonly Member[]
  /** All datacenters: this one first, then by distance. */
  datacenters(): readonly string[]
  /** The network coordinates of each datacenter's servers, in the order of `datacenters`. */
  coordinates(): readonly DatacenterCoordinates[]
  readonly localCoordinate: Coordinate
  /**
   * Resolves to the number of addresses (`host[:port]`) that responded. If none did, rejects with CLUSTER_JOIN_FAILED,
   * listing each failure.
   */
  join(addresses: readonly string[]): Promise<number>
  /** Returns the route to a datacenter's live servers, or undefined if it is unknown. Names are case-insensitive. */
  route(datacenter: string): RequestRoute | undefined
  /** Returns what decides which of a datacenter's servers gets this server's requests. */
  selector(datacenter: string): ServerSelector
  /** Returns a datacenter's servers in order of preference, with unresponsive and then failed ones last. */
  servers(datacenter: string): readonly ServerInfo[]
  /** Failover for prepared queries with no local results. */
  readonly remote: RemoteDatacenters
  readonly failovers: { problems(): readonly Problem[] }
  /**
   * Marks a failed `node.datacenter` as left; `prune` also removes it from the list. Resolves to whether the server
   * exists.
   */
  forceLeave(name: string, prune: boolean): Promise<boolean>
  /** Notifies all servers that this one is leaving. */
  leave(): Promise<void>
  /** Undoes `leave`. The other servers learn of it from the next ping. */
  resume(): void
  close(): void
}
