/** A part of an agent's node that a file may declare. The ID of a setting is its key, such as `node_meta.rack`. */
export interface NodeEntry {
  readonly kind: 'service' | 'check' | 'setting'
  readonly id: string
}

/** The first of several entries that a file protects from the API. */
export interface ProtectedEntry {
  /** The position in the list of entries. */
  readonly index: number
  /** The file and line. */
  readonly location: string
}
