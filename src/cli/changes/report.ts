import type { ChangeEntry } from '../../model/changes.js'

export interface ChangeRow extends ChangeEntry {
  readonly Subject: string
  readonly Message: string
}

/** The response of `/v1/changes`. */
export interface ChangeReport {
  readonly Changes: readonly ChangeRow[]
  readonly Truncated: boolean
  readonly Unresponsive: readonly string[]
  readonly Cursor: string
}
