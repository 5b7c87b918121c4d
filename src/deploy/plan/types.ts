import type { Selectable } from '../../model/queries/select.js'
import type { HostFiles } from '../layout/host-files.js'
import type { HostChanges } from '../stages/batches.js'
import type { DeclaredNames } from './declared-names.js'
import type { LostSetting } from './lost-settings.js'

/** The commit that a host runs. */
export interface Base {
  readonly id: string
  /** The first line of its message; '' if that was not read. */
  readonly subject: string
  /** Whether the commit to deploy contains it, or all that it has changed for the host. */
  readonly isContained: boolean
  /** Whether the commit to deploy restores the files of an earlier commit that some host still runs. */
  readonly isUnfinished: boolean
  /** The values of `Allow-Removal` in the commits since then. */
  readonly allowedRemovals: readonly string[]
}

export const idOf = (base: Host['base']): string | undefined => (typeof base === 'object' ? base.id : undefined)

/** What the fleet status says about the agent of a host. */
export interface HostStatus {
  /** Why it cannot report on a deployment; undefined if it can. */
  readonly absence: string | undefined
  readonly isAlive: boolean
  readonly isServer: boolean
  /** Of the host's own directory; '' for none. */
  readonly revision: string
  /** The parent of that directory's `hosts`, if it runs a revision. */
  readonly target: string | undefined
  /** Whether `REVISION` differs from that, so that it is unknown which files the host has. */
  readonly isUnapplied: boolean
  /**
   * What an earlier deployment has left. `incomplete` is a copy that has not ended, or whose checks have not run.
   * `template` has failed after its revision was applied, because of a key or only because a server was away.
   */
  readonly trouble: 'failed' | 'incomplete' | 'template' | undefined
  /** Whether only templates and watches fail, which declared data may have caused. */
  readonly mayFailOnData: boolean
  /** Which of them have not succeeded. A template that only waits for a key has shown no error of its own. */
  readonly failingReaders: readonly ('watch' | 'template' | 'waiting-template')[]
  readonly unverified: Unverified
  /** Whether a setting waits for a restart already. */
  readonly needsRestart: boolean
}

/** The services of a host that say nothing about its files, as `service web`. */
export type Unverified = readonly string[] | 'all'

/** A file that was changed on the machine, and that the commit would overwrite or restore. */
export interface DriftedFile {
  /** Below the target. */
  readonly path: string
  readonly kind: 'edited' | 'added' | 'deleted' | 'unreadable'
}

/** Why a host's files are unknown. With the last two causes, its agent should have a manifest. */
export interface NoManifest {
  readonly cause: 'down' | 'old-release' | 'denied' | 'not-loaded' | 'too-large' | 'failed'
  readonly reason: string
}

/** How the files on a machine relate to the commit. */
export interface FileFacts {
  /** What the host gets. */
  readonly files: HostFiles
  /** The paths in which that differs from its base, or from its disk. */
  readonly changedPaths: readonly string[]
  /** Whether it has, or may have, files that neither its base nor the commit has. */
  readonly hasStrayFiles: boolean
  /** Whether its `REVISION` is empty. */
  readonly isCopying: boolean
  readonly drift: readonly DriftedFile[]
  readonly noManifest: NoManifest | undefined
}

export interface Passed {
  readonly host: Host
  readonly unverified: Unverified
}

/** A machine of the fleet, compared with the commit. */
export interface Host extends HostStatus, FileFacts {
  readonly name: string
  /** `missing` if the revision is a commit ID that the clone lacks, and `none` if it is no commit ID. */
  readonly base: Base | 'missing' | 'none'
  /** The values of `Allow-Removal` in the commit to deploy. They count if the host has no base. */
  readonly allowedWithoutBase: readonly string[]
  readonly changes: HostChanges
  /** The names of what it declares with the commit, as changes have them. */
  readonly definitions: ReadonlySet<string>
  /** Undefined if it is unknown. */
  readonly before: DeclaredNames | undefined
  /** Whether `before` is unknown, or lacks what invalid files declare. */
  readonly isBeforeIncomplete: boolean
  readonly after: DeclaredNames
  readonly lostSettings: readonly LostSetting[]
  /** Whether the commit turns on `dns_config.only_passing`. */
  readonly requiresPassing: boolean
  /** Returns the position in the fleet's files for an origin in `before`. */
  readonly sourceOf: (origin: string) => string
}

export interface RunningService {
  readonly name: string
  readonly tags: readonly string[]
}

/** An instance in the catalog. */
export interface LiveInstance extends Selectable {
  readonly node: Selectable['node'] & { readonly name: string }
  readonly service: Selectable['service'] & { readonly id: string; readonly name: string }
}

/** The instances of the services that a deployment may take away, and the settings by which DNS serves them. */
export interface LiveServices {
  readonly instances: readonly LiveInstance[]
  readonly onlyPassing: boolean
  readonly servesCritical: (service: string) => boolean
}

/** The hosts that the user has named. */
export interface HostSelection {
  /** In the order in which they go. */
  readonly first: readonly string[]
  readonly skipped: readonly string[]
  /** Those whose drift may be undone. */
  readonly overwritten: readonly string[]
}
