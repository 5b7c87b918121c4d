/** A point in a storage, between two lines. */
export interface Position {
  readonly file: number
  readonly offset: number
}

export interface Retention {
  readonly maxBytes: number
  /** In milliseconds. */
  readonly maxAge: number
}

export interface Scan {
  /** Where to continue in order to get only later lines. */
  readonly end: Position
  /** Set if the scan needed lines that were deleted for their size: the time before which they were written. */
  readonly deletedBefore?: number | undefined
}

/** Where a change log's lines are. Times are Unix milliseconds. Only scans may overlap with other calls. */
export interface ChangeStorage {
  /** Marks the storage as in use, and reports how the previous run has left it. */
  open(): Promise<{ readonly wasClosed: boolean; readonly lastWriteAt: number | undefined }>
  /** Appends lines, which may be none, and deletes what exceeds the retention. */
  append(lines: readonly string[], retention: Retention): Promise<void>
  /**
   * Visits the lines from the newest back to `after`, until `visit` returns false. May skip those from before `since`.
   */
  scan(
    range: { readonly after: Position | undefined; readonly since: number; readonly retention: Retention },
    visit: (line: string) => boolean,
  ): Promise<Scan>
  /** Records that no line is missing. */
  close(): Promise<void>
}
