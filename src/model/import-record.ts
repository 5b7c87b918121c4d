/** What `muster import` has copied from one cluster. Servers only store it; the command interprets it. */
export interface ImportSource {
  /** The cluster's ID, or the IDs of its servers if it has none. */
  readonly ids: readonly string[]
  /** The fingerprints of the copies, separated by spaces. A list would exceed the limit on values in a JSON body. */
  readonly objects: string
}

/** For all sources together, so that the record fits into one request and one value of the store. */
export const maxImportedObjects = 60_000
