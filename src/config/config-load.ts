import type { SecretValues } from '../lib/text/secret-values.js'
import type { LoadedFile } from './loaded-file.js'
import type { RevisionFile } from './read/revision-file.js'
import type { Settings } from './settings.js'
import type { Declared, Diagnostic, Origin } from './types.js'

/** The result of loading the config files: what should run, and what is wrong. */
export interface ConfigLoad {
  /**
   * The runtime settings; the same object while they are unchanged. Undefined if the files have no complete, valid
   * settings and the previous ones cannot be used.
   */
  readonly settings: Settings | undefined
  /** Like `settings`, but as if no key that needs a restart had changed since the first load. */
  readonly liveSettings: Settings | undefined
  /** Entries of unchanged files are the same objects as before. */
  readonly declared: Declared
  readonly files: readonly LoadedFile[]
  /** Read before the config files. The same array until one of them is written or removed. */
  readonly revisionFiles: readonly RevisionFile[]
  /** All diagnostics, including those in `files`, sorted by file and line. */
  readonly diagnostics: readonly Diagnostic[]
  /** The files whose deletion, or whose removal of an entry or a setting, is delayed. */
  readonly waiting: readonly string[]
  /** The IDs of the checks whose removal is delayed. A held removal may last for days, and does not count. */
  readonly leavingChecks: ReadonlySet<string>
  /** When the first delay of the `waiting` files ends, in monotonic ms. The caller must load again then. */
  readonly wakeAt: number | undefined
  /** The existing files whose signature or content differs from what the previous load had read. */
  readonly savedFiles: ReadonlySet<string>
  /** The `origin` objects of the entries that the files no longer declare. */
  readonly removedOrigins: ReadonlySet<Origin>
  /**
   * The service IDs that top-level checks refer to, also in rejected files, and that no running file declares. The
   * value is whether `knownServices` had the service. When that changes, the caller must load again.
   */
  readonly undeclaredServices: ReadonlyMap<string, boolean>
  /** No file has changed since the previous load, and none was requested. */
  readonly isDelayed: boolean
  /** Returns the position that sets a dotted key in `settings`; undefined for defaults and flags. */
  readonly settingOrigin: (key: string) => Origin | undefined
  readonly expandsEnv: boolean
  /** The secrets that references have yielded; the same object for all loads. Diagnostics are already masked. */
  readonly secrets: SecretValues
  /** The configured settings are invalid or incomplete, and none of them were applied. */
  readonly settingsRejected: boolean
  /**
   * Whether an agent may start: the settings are complete, every path exists, no file has a disallowed script check,
   * and no file is rejected. Rejected files are tolerated on a restart (when last valid versions exist), so that what
   * ran before runs again.
   */
  readonly mayStart: boolean
}
