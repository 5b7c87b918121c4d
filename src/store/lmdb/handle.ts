import { MusterError } from '../../lib/errors.js'
import { hideFromChildren } from '../../lib/process/spawn.js'
import type { Revision } from '../store.js'
import { inheritableDescriptors } from './descriptors.js'
import { isDiskError } from './errors.js'
import { readOnlyError } from './file.js'
import { format, formatKey, hasPreviousFormat, ownerKey, putOwner, revisionOf, type Database } from './format.js'
import { createOwner, isOwnerAlive, parseOwner, releaseOwner, systemProcesses } from '../../lib/fs/lock-owner.js'
import { lockedError } from '../../lib/fs/directory-lock.js'

export interface DatabaseHandleOptions {
  readonly directory: string
  readonly open: (mode: 'read-write' | 'read-only') => Database
  /** Whether the result of `lockDirectory` proves that any recorded owner is dead. */
  readonly holdsLock: boolean
}

/**
 * An open database, and this process's ownership of it. Taking ownership is a write. On a disk that fails, it is
 * therefore deferred until the first write that succeeds, and the database can only be read until then.
 */
export class DatabaseHandle {
  readonly owner = createOwner(systemProcesses)
  readonly #options: DatabaseHandleOptions
  #database: Database
  /** `must-reopen`: the database is open read-only, or LMDB rejects all its transactions. */
  #state: 'owned' | 'unowned' | 'must-reopen'
  /** Undefined while the files are closed. */
  #restoreInheritance: (() => void) | undefined

  /** @throws the error of the system or of LMDB */
  constructor(options: DatabaseHandleOptions) {
    const isReadOnly = readOnlyError(options.directory) !== undefined
    this.#options = options
    this.#state = isReadOnly ? 'must-reopen' : 'unowned'
    this.#database = options.open(isReadOnly ? 'read-only' : 'read-write')
    this.#restoreInheritance = hideFromChildren(inheritableDescriptors(options.directory))
  }

  /** May be another object after {@link acquire}. */
  get database(): Database {
    return this.#database
  }

  get isOwned(): boolean {
    return this.#state === 'owned'
  }

  /**
   * Takes ownership at the start, and replaces an owner that is dead or was an earlier process with the same PID.
   * Returns whether the records have the previous format, and the error of the disk if that has deferred the ownership.
   * @throws MusterError STORE_LOCKED or STORE_FORMAT, or the error of the system or of LMDB
   */
  acquireAtStart(): { readonly needsMigration: boolean; readonly diskError?: unknown } {
    const { directory } = this.#options
    let needsMigration = false
    try {
      this.#assertWritable()
      this.#takeOwnership(() => {
        needsMigration = hasPreviousFormat(this.#database, directory)
      })
      return { needsMigration }
    } catch (diskError) {
      if (!isDiskError(diskError) || this.#database.get(formatKey)?.toString() !== format) throw diskError
      this.#assertNoOtherOwner()
      return { needsMigration: false, diskError }
    }
  }

  /**
   * Takes a deferred ownership. No other use of the database may be in progress. Rejects with the error of the system
   * or of LMDB, or with a MusterError if this process must never write.
   * @param revision the revision that this process has in memory
   */
  async acquire(revision: Revision): Promise<void> {
    const { directory, open } = this.#options
    this.#assertWritable()
    if (this.#state === 'must-reopen') {
      await this.#closeFiles()
      this.#database = open('read-write')
      this.#restoreInheritance = hideFromChildren(inheritableDescriptors(directory))
      this.#state = 'unowned'
    }
    this.#takeOwnership(() => {
      if (revisionOf(this.#database, directory) !== revision) throw changedError(directory)
    })
  }

  /** Makes the next {@link acquire} open the files again. */
  requireReopen(): void {
    this.#state = 'must-reopen'
  }

  async close(): Promise<void> {
    await this.#closeFiles()
    releaseOwner(this.owner)
  }

  async #closeFiles(): Promise<void> {
    if (this.#restoreInheritance === undefined) return
    await this.#database.close()
    this.#restoreInheritance()
    this.#restoreInheritance = undefined
  }

  /** Uses a write transaction, which LMDB grants to one process at a time. `validate` runs in it first. */
  #takeOwnership(validate: () => void): void {
    this.#database.transactionSync(() => {
      validate()
      this.#assertNoOtherOwner()
      putOwner(this.#database, this.owner)
    })
    this.#state = 'owned'
  }

  #assertWritable(): void {
    const error = readOnlyError(this.#options.directory)
    if (error !== undefined) throw error
  }

  #assertNoOtherOwner(): void {
    const { directory, holdsLock } = this.#options
    const holder = parseOwner(this.#database.get(ownerKey)?.toString() ?? '')
    if (holdsLock || holder === undefined || holder.token === this.owner.token) return
    if (isOwnerAlive(holder, systemProcesses)) throw lockedError('STORE_LOCKED', directory, holder)
  }
}

const changedError = (directory: string): MusterError =>
  new MusterError('STORE_FAILED', `the store in ${directory} has changed while this agent could not write to it`, {
    status: 503,
    hint: 'make sure that no other agent uses the data directory, and restart this agent',
  })
