export interface WebUiFile {
  /** Its Content-Type. */
  readonly type: string
  readonly bytes: Buffer
  /** The gzipped bytes, if precompressed. */
  readonly gzip?: Buffer | undefined
  /** Whether its name contains a content hash, which makes it immutable. */
  readonly isHashed: boolean
}

export interface WebUi {
  /** Returns a file by its path relative to the UI root; undefined if it does not exist. */
  file(path: string): WebUiFile | undefined | Promise<WebUiFile | undefined>
  /** True for a UI from `ui_config.dir`, whose scripts muster does not restrict. */
  readonly isCustom: boolean
}
