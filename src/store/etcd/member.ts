import type { MusterError } from '../../common/errors.js'
import type { Committed, LeaseId, Transaction } from '../store.js'
import type { Claims, Footprint } from './claims.js'
import type { Encoded } from './encode.js'

/** A pending transaction and the callbacks for its outcome. */
export interface Member {
  readonly transaction: Transaction
  readonly footprint: Footprint
  readonly encoded: Encoded
  /** Monotonic submission time, from which the hold timeout runs. */
  readonly since: number
  readonly resolve: (committed: Committed) => void
  readonly reject: (reason: MusterError | Error) => void
}

/** Transactions that are sent together. */
export interface Group {
  readonly members: readonly Member[]
  readonly claims: Claims
  readonly bytes: number
  /** Operations counted against etcd's limit, including the batch's own conditions. */
  readonly operations: number
}

export const leaseOf = ({ transaction }: Member): LeaseId | undefined => {
  for (const write of transaction.then) if (write.kind === 'put' && write.lease !== undefined) return write.lease
  return undefined
}

export const puts = ({ transaction }: Member): boolean => transaction.then.some(({ kind }) => kind === 'put')
