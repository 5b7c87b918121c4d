import type { ChangeEntry } from '../changes.js'

/** An entry of the change log, with the texts that the CLI and the web UI show. */
export interface ChangeJson extends ChangeEntry {
  readonly Subject: string
  readonly Message: string
}

/** `/v1/changes` */
export interface ChangeLogJson {
  readonly Changes: readonly ChangeJson[]
  readonly Truncated: boolean
  readonly Unresponsive: readonly string[]
  readonly Cursor: string
  readonly Time: string
  readonly RetainedSince: string
}
