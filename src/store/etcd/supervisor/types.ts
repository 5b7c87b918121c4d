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

/** Why etcd exited on its own or could not be started. */
export interface EtcdFailure {
  readonly reason: string
  readonly hint?: string | undefined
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
