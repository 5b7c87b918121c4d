/** One store entry in a snapshot, with the revisions that created and last modified it. */
export interface SnapshotRecord {
  readonly key: string
  readonly value: Uint8Array
  readonly created: number
  readonly modified: number
}

/** The contents of `meta.json`. Field names match Consul's, so the same tools can display them. */
export interface SnapshotMeta {
  readonly Version: number
  /** `<term>-<index>-<wall-clock ms>`. */
  readonly ID: string
  /** The store revision at which the snapshot was taken. */
  readonly Index: number
  readonly Term: number
  /** Size of the records in bytes. */
  readonly Size: number
  /** The muster version that wrote it; '' for a Consul archive. */
  readonly Build: string
  /** '' for a Consul archive. */
  readonly Datacenter: string
}

export interface ConsulRecord {
  /** The type number; see `consulType`. */
  readonly type: number
  /** The raw MessagePack value. */
  readonly value: Buffer
}

/** A snapshot's records, tagged by the program that wrote them. */
export type SavedRecords =
  | { readonly writer: 'muster'; readonly records: readonly SnapshotRecord[] }
  | { readonly writer: 'consul'; readonly records: readonly ConsulRecord[] }

export type SavedState = SavedRecords & { readonly meta: SnapshotMeta }
