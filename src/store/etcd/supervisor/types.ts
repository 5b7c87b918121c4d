import type { PauseWrites, EtcdAdmin } from '../../index.js'
import type { PeerSecurity } from './peers/peer-security.js'
import type { EntryPosition } from './data/wal-records.js'

/** How to start an etcd member: as a new cluster, as a new member of an existing one, or from its own data. */
export type EtcdStart =
  /** If `revision` is set, the new cluster's revisions continue from there instead of 1. */
  | { readonly how: 'bootstrap'; readonly revision?: number }
  | { readonly how: 'join'; readonly members: readonly { readonly name: string; readonly peerUrl: string }[] }
  | { readonly how: 'restart' }
  /**
   * Turns its data, including every log entry, into a single-member cluster. The last resort after the other members
   * are lost.
   */
  | { readonly how: 'force-new-cluster' }

/** The state of the etcd child process. `removed` means that its cluster removed it permanently. */
export type EtcdState = 'stopped' | 'starting' | 'running' | 'restarting' | 'removed' | 'failed'

/**
 * Supervises a server's etcd process: starts, monitors and restarts it with backoff, takes it over if a previous agent
 * left it running, and copies its log to the agent's.
 */
export interface EtcdProcess {
  /** Whether the data directory holds a member's data already. */
  readonly hasData: boolean
  readonly state: EtcdState
  /** Why etcd exited on its own or could not be started; undefined once it runs again. */
  readonly lastFailure?: { readonly reason: string; readonly hint?: string | undefined } | undefined
  /** Whether etcd last exited because its data is damaged. Reset by the next start. */
  readonly isDamaged: boolean
  /** The `unix:///...` URL that clients connect to. */
  readonly endpoint: string
  /** The advertised peer URL; `https` once peer traffic to it is encrypted. */
  readonly peerUrl: string
  readonly admin: EtcdAdmin
  /**
   * Resolves when the process is up, possibly still without a quorum. Rejects with ETCD_MISSING, ETCD_TOO_OLD,
   * ETCD_LOCKED (another agent uses the directory), ETCD_REMOVED, ETCD_VERSION or ETCD_FAILED. A `restart` with a
   * version conflict resolves without a process instead, and is retried: the other servers may be upgraded next.
   */
  start(start: EtcdStart): Promise<void>
  /** The version of the etcd program, such as `3.5.16`. Rejects ETCD_MISSING, ETCD_TOO_OLD or ETCD_FAILED. */
  programVersion(): Promise<string>
  /** The minor version that the cluster runs at, such as `3.5`: the lowest of its members. Undefined if unknown. */
  clusterVersion(): Promise<string | undefined>
  /** The cluster's minor version according to this member's data. Works while etcd is stopped. */
  storedClusterVersion(): Promise<string | undefined>
  /** The version that this server is trying to start. Undefined while etcd serves clients, and before any attempt. */
  readonly pendingVersion: string | undefined
  /** Queries the etcd at a peer URL; undefined if it does not respond. */
  peerVersions(peerUrl: string): Promise<ReportedVersions | undefined>
  /** Registers the function that must approve each launch of the program, including automatic restarts. */
  setVersionCheck(check: VersionCheck): void
  onState(listener: (state: EtcdState) => void): void
  stop(): Promise<void>
  /**
   * Records another member's current address: `name` is its node ID and `address` its Raft `ip:port`. Safe to call at
   * any time. Has an effect only if the address differs from the stored one and there is no quorum to update it.
   */
  setPeerAddress(name: string, address: string): void
  /** The current peer TLS settings, and those that the agent's encryption keyring calls for. */
  readonly security: { readonly current: PeerSecurity; readonly target: PeerSecurity }
  /**
   * Changes the peer TLS settings. A new certificate applies to new connections. Any other change updates the cluster
   * first and then restarts etcd, with writes paused. Resolves once the change has started. Rejects, leaving the
   * settings unchanged, if the cluster cannot be updated.
   */
  changePeerSecurity(next: PeerSecurity): Promise<void>
  /** Registers the function that pauses the store's writes during a restart. */
  setWritePauser(pauseWrites: PauseWrites): void
  /** Whether the etcd at the Raft address `ip:port` responds to peers. */
  isPeerReachable(address: string): Promise<boolean>
  /** Why no TCP connection to the Raft address `ip:port` can be opened; undefined if one can. */
  connectError(address: string): Promise<string | undefined>
  /**
   * The last known members with their stored peer URLs, available before the start and without a quorum. Empty if this
   * server was never a member.
   */
  readonly lastMembers: readonly KnownPeer[]
  /** Returns the last Raft log entry on disk, committed or not; undefined if none can be read. */
  lastEntry(): Promise<EntryPosition | undefined>
  /** Returns the committed entry at `index`, by default the last one on disk; undefined if the log does not have it. */
  committedEntry(index?: number): Promise<CommittedEntry | undefined>
  /** The directories to which diverged data was moved. */
  readonly divergedCopies: readonly string[]
  /**
   * Moves the member's data aside, retaining one old copy, so that it can join a cluster as a new member. Call only
   * while stopped.
   */
  discardData(options?: DiscardOptions): void
}

/** Rejects with ETCD_VERSION if etcd must not start in this version. */
export type VersionCheck = (start: EtcdStart, version: string) => Promise<void>

/** The version of a running member, and the minor version that its cluster has agreed on. */
export interface ReportedVersions {
  readonly version: string
  readonly agreed: string | undefined
}

/** A committed Raft entry. Members with the same history have the same `digest` at each index. */
export interface CommittedEntry {
  readonly index: number
  readonly digest: string
}

export interface DiscardOptions {
  /** Deletes the data instead. */
  readonly erase?: boolean
  /** The data has writes that the cluster lacks, so no later copy replaces this one. */
  readonly hasDiverged?: boolean
}

/**
 * A member of the cluster as last seen; `name` is its node ID. `previousUrls` are its earlier peer URLs, newest last.
 * Another member that was down, or was stopped before replaying its log, may still dial them.
 */
export interface KnownPeer {
  readonly name: string
  readonly peerUrls: readonly string[]
  readonly previousUrls?: readonly string[] | undefined
}
