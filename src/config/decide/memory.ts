import type { Combined } from '../combine/combine.js'
import type { DiskFile } from '../disk/read-file.js'
import type { ConfigContent } from '../read/content.js'
import { noDeployment, type Deployment, type DeploymentEvent } from './deployment.js'
import type { EntryState } from './removals/entry-state.js'
import { noEntries } from './removals/declared-entries.js'
import type { HeldVersion } from './removals/removal-record.js'
import { noSettings, type SettingsState } from './settings/settings-state.js'
import type { PreviousSettings } from './settings/previous-settings.js'

/** Everything that one load passes on to the next. */
export interface Memory {
  /** Whether an earlier process has left records. */
  readonly isRestart: boolean
  /** By path, including the files in `deletions` and the values of `-hcl`. */
  readonly files: ReadonlyMap<string, FileMemory>
  /** The deleted files that still run, by path. */
  readonly deletions: ReadonlyMap<string, DeploymentEvent>
  /** The HCL files that may be incomplete, by path. */
  readonly settling: ReadonlyMap<string, SettlingFile>
  readonly deployment: Deployment
  readonly settings: SettingsState
  /** What the running versions declare. It decides which file had an ID first. */
  readonly combined: Combined | undefined
  readonly entries: EntryState
  /** The removals that an earlier process held. The start adds them to `entries`, once it knows the settings. */
  readonly heldVersions: readonly HeldVersion[]
  /** What the data directory has under `-settings`, if this process has written it. */
  readonly storedSettings: PreviousSettings | undefined
  /** What the data directory has under `-removals`. */
  readonly storedRemovals: string | undefined
}

export interface FileMemory {
  /** As the last load saw it. */
  readonly file: DiskFile
  /** The content that the last load applied. Undefined before the first load of a process. */
  readonly running: ConfigContent | undefined
  /** The content in the data directory. It is the running one, except while an HCL file may be incomplete. */
  readonly stored: ConfigContent | undefined
}

export interface SettlingFile {
  readonly content: ConfigContent
  /** In monotonic ms. */
  readonly endsAt: number
}

/** The memory of a first start, and of `validate`. */
export const noMemory: Memory = {
  isRestart: false,
  files: new Map(),
  deletions: new Map(),
  settling: new Map(),
  deployment: noDeployment,
  settings: noSettings,
  combined: undefined,
  entries: { declared: noEntries, removals: [], unfinished: new Map() },
  heldVersions: [],
  storedSettings: undefined,
  storedRemovals: undefined,
}

/** Returns what replaces a file's newest content if that is invalid or blank. */
export const lastGoodOf = (file: FileMemory | undefined): ConfigContent | undefined => file?.running ?? file?.stored

/**
 * Returns the content from which a file's settings come. That is not always the running content, because conflicts are
 * resolved after the settings: a version that a conflict has rejected does not run, but its valid settings apply.
 */
export function settingsSourceOf({ settings, files }: Memory, path: string): ConfigContent | undefined {
  if (settings.isRejected || settings.resolution === undefined) return files.get(path)?.running
  return settings.resolution.present.find(({ file, ok }) => file === path && ok)
}
