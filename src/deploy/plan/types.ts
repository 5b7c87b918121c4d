import type { Selectable } from '../../model/queries/select.js'
import type { HostChanges } from '../stages/batches.js'
import type { DeclaredNames } from './declared-names.js'

/** The commit that a host runs. */
export interface Base {
  readonly id: string
  /** Whether the commit to deploy contains it. */
  readonly isContained: boolean
  /** Whether the commit to deploy restores the files of an earlier commit that some host still runs. */
  readonly isUnfinished: boolean
  /** The values of `Allow-Removal` in the commits since then. */
  readonly allowedRemovals: readonly string[]
}

/** What the fleet status says about the agent of a host. */
export interface HostStatus {
  /** Why it cannot report on a deployment; undefined if it can. */
  readonly absence: string | undefined
  readonly isAlive: boolean
  readonly isServer: boolean
  /** Of the host's own directory; '' for none. */
  readonly revision: string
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
}

/** A directory in `hosts`, compared with the base of its machine. */
export interface Host extends HostStatus {
  readonly name: string
  /** `missing` if the revision is a commit ID that the clone lacks, and `none` if it is no commit ID. */
  readonly base: Base | 'missing' | 'none'
  readonly changes: HostChanges
  /** Undefined if it is unknown. */
  readonly before: DeclaredNames | undefined
  /** Whether `before` is unknown, or lacks what invalid files declare. */
  readonly isBeforeIncomplete: boolean
  readonly after: DeclaredNames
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
}
