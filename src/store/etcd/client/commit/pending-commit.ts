import type { MusterError } from '../../../../lib/errors.js'
import type { Committed, LeaseId, Transaction } from '../../../store.js'
import type { Claims, Footprint } from './claims.js'
import type { Encoded } from './encode.js'

/** A submitted transaction whose promise has not settled yet. */
export interface PendingCommit {
  readonly transaction: Transaction
  readonly footprint: Footprint
  readonly encoded: Encoded
  /** Monotonic submission time, from which the hold timeout runs. */
  readonly since: number
  readonly resolve: (committed: Committed) => void
  readonly reject: (reason: MusterError | Error) => void
}

/** Commits that are sent together as one etcd transaction. */
export interface CommitBatch {
  readonly members: readonly PendingCommit[]
  readonly claims: Claims
  readonly bytes: number
  /** Operations counted against etcd's limit, including the batch's own conditions. */
  readonly operations: number
}

export const leaseOf = ({ transaction }: PendingCommit): LeaseId | undefined => {
  for (const write of transaction.then) if (write.kind === 'put' && write.lease !== undefined) return write.lease
  return undefined
}

export const hasPut = ({ transaction }: PendingCommit): boolean => transaction.then.some(({ kind }) => kind === 'put')
