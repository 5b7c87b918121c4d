import type { MusterError } from '../../../../lib/errors.js'
import type { Committed, LeaseId, Transaction } from '../../../store.js'
import type { BatchFootprint, Footprint } from './footprint.js'
import type { EncodedTransaction } from './encode.js'

/** A submitted transaction whose promise has not settled yet. */
export interface PendingCommit {
  readonly transaction: Transaction
  readonly footprint: Footprint
  readonly encoded: EncodedTransaction
  /** Monotonic submission time, from which the hold timeout runs. */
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

export const leaseOf = ({ transaction }: PendingCommit): LeaseId | undefined => {
  for (const write of transaction.then) if (write.kind === 'put' && write.lease !== undefined) return write.lease
  return undefined
}

export const hasPut = ({ transaction }: PendingCommit): boolean => transaction.then.some(({ kind }) => kind === 'put')
