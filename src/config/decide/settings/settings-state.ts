import type { Merged } from '../../combine/merge.js'
import type { ConfigContent } from '../../read/content.js'
import type { ResolvedSettings } from '../../resolve/index.js'
import type { Settings } from '../../settings.js'
import type { Declared, Diagnostic } from '../../types.js'
import type { PreviousSettings, Setup } from './previous-settings.js'

/** The agent settings after a load. */
export interface SettingsState {
  /** Undefined if the agent may not start. */
  readonly running: RunningSettings | undefined
  /** Whether the files hold settings that are not applied. */
  readonly isRejected: boolean
  /** The blank file that holds the removal of a setting. */
  readonly heldBy: string | undefined
  /** Whether the newest files enable scripts. */
  readonly scriptsEnabled: boolean
  readonly diagnostics: readonly Diagnostic[]
  readonly setup: SetupState
  /** Of the newest files, whether they were applied or not. */
  readonly resolution: Resolution | undefined
  /** The last complete, valid configuration that this process has applied. */
  readonly record: PreviousSettings | undefined
  /** The last one that an earlier process has applied, until this process has settings. */
  readonly inherited: InheritedSettings | undefined
}

export interface RunningSettings {
  readonly settings: Settings
  /** See `ConfigLoad.liveSettings`. */
  readonly liveSettings: Settings
  readonly access: Declared['access']
  readonly merged: Merged
  /** The written settings that the agent started with. */
  readonly atStart: Merged['value']
}

/** The contents that settings are made from, besides the flags. */
export interface SettingsFiles {
  /** In merge order, including the values of `-hcl`. */
  readonly present: readonly ConfigContent[]
  /** The setup files that are gone. Their settings apply where nothing else states a value. */
  readonly missing: readonly ConfigContent[]
}

export interface Resolution extends SettingsFiles {
  readonly merged: Merged
  readonly resolved: ResolvedSettings
  /** Resolved without the changes that need a restart. */
  readonly live: ResolvedSettings
}

export interface SetupState {
  /** Decided at the start, so that a file of `muster init` that never ran can be removed again. */
  readonly command: Setup
  /** The setup files of the last valid configuration, including the missing ones. */
  readonly files: readonly ConfigContent[]
}

/** The parsed form of {@link PreviousSettings}. */
export interface InheritedSettings extends Pick<PreviousSettings, 'exposure' | 'setup'> {
  readonly files: readonly ConfigContent[]
  readonly missing: readonly ConfigContent[]
  /** The setup files in both lists, at the paths where they belong now. */
  readonly setupFiles: readonly ConfigContent[]
}

export const noSettings: SettingsState = {
  running: undefined,
  isRejected: false,
  heldBy: undefined,
  scriptsEnabled: false,
  diagnostics: [],
  setup: { command: 'none', files: [] },
  resolution: undefined,
  record: undefined,
  inherited: undefined,
}
