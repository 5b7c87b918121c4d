import type { Snapshot } from '../../store/index.js'
import type { AclScope, SavedAt } from '../saved-state.js'
import type { IncompleteRestore, Undo } from './incomplete-restore.js'

export interface RestoreOptions {
  /** The ID of the snapshot. */
  readonly id?: string
  /** The node name of this server. */
  readonly server?: string
  /** Makes a single server continue above the snapshot's revision. */
  readonly savedAt?: SavedAt | undefined
  /** Makes a restore that replaces the ACLs retain the credentials of the members and the operator. */
  readonly acls?: AclScope | undefined
  readonly isFromConsul?: boolean
  /** Replaces the ACLs even if this running cluster has saved the snapshot. */
  readonly replacesAcls?: boolean
  /** Saves the state, and returns the way back to it. If it rejects, the restore changes nothing. */
  readonly beforeChanges?: (pending: PendingRestore) => Promise<Undo | undefined>
  /** The last step. If it rejects, the restore is incomplete. */
  readonly afterChanges?: () => Promise<unknown>
}

/** A restore that holds the lock, and that the store has room for. */
export interface PendingRestore {
  /** What it will replace. */
  readonly state: Snapshot
  /** Of the keys and values that it will write. */
  readonly writtenBytes: number
  /**
   * Repeats the test for room.
   * @throws MusterError RESTORE_NO_ROOM
   */
  readonly assertRoom: () => void
  readonly replacesAcls: boolean
  /** Set if the state is the mix that an earlier restore has left. */
  readonly interrupted: IncompleteRestore | undefined
}
