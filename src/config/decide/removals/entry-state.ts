import type { ConfigContent } from '../../read/content.js'
import type { DeclaredEntries } from '../../types.js'
import type { DeploymentEvent } from '../deployment.js'
import type { Entry } from './declared-entries.js'

/** The services, checks and other entries after a load. */
export interface EntryState {
  /** What runs, including the entries whose removal is delayed or held. */
  readonly declared: DeclaredEntries
  readonly removals: readonly Removal[]
  readonly unfinished: UnfinishedFiles
}

/** An entry that the files no longer declare, for as long as it may turn out to have moved. */
export interface Removal extends Entry {
  /** The content of its file that last declared it. */
  readonly text: string
  readonly event: DeploymentEvent
  /**
   * The entry runs until the state is `applied`. The state is `held` while `heldBy` lists any unfinished file,
   * `delayed` while the removal waits for its event to end, and `settling` while its own file may be incomplete.
   * A new removal without a delay starts as `settling`, and is applied in the same load if its file is complete.
   */
  readonly state: 'settling' | 'delayed' | 'held' | 'applied'
  readonly heldBy: readonly string[]
}

export const isRunning = ({ state }: Removal): boolean => state !== 'applied'

/** A file that is invalid or blank. Whatever the same deployment removes may have been meant to move into it. */
export interface UnfinishedFile {
  /** When it became invalid or blank. */
  readonly event: DeploymentEvent
  /** It is blank, and has not been invalid since it was last applied. */
  readonly isBlank: boolean
  readonly content?: ConfigContent
}

/** By path. */
export type UnfinishedFiles = ReadonlyMap<string, UnfinishedFile>
