import type { MusterError } from '../../../../lib/errors.js'
import type { Committed, LeaseId, Transaction } from '../../../store.js'
import type { BatchFootprint, Footprint } from './footprint.js'
import type { EncodedTransaction } from './encode.js'

/** A store transaction that is queued for etcd or in flight. `footprint` lists the keys that it reads and writes. */
export interface PendingCommit {
  readonly transaction: Transaction
  readonly footprint: Footprint
  readonly encoded: EncodedTransaction
  /** Monotonic submission time, from which the time limit for finding a Raft leader (the hold timeout) runs. */
  readonly submittedAt: number
  readonly resolve: (committed: Committed) => void
  readonly reject: (reason: MusterError | Error) => void
}

/** Commits that are sent together as one etcd transaction. */
export interface CommitBatch {
  readonly commits: readonly PendingCommit[]
  readonly batchFootprint: BatchFootprint
  readonly bytes: number
  /** Operations counted against etcd's limit, including the batch's own conditions. */
  readonly operations: number
}

/** Returns the first etcd lease that the transaction attaches a key to, if any. */
export const leaseOf = ({ transaction }: PendingCommit): LeaseId | undefined => {
  for (const write of transaction.then) if (write.kind === 'put' && write.lease !== undefined) return write.lease
  return undefined
}

export const hasPut = ({ transaction }: PendingCommit): boolean => transaction.then.some(({ kind }) => kind === 'put')
