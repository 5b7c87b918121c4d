import { filtering, visiting, type Work } from '../lib/async/in-slices.js'
import type { MusterError } from '../lib/errors.js'
import { leaseLost } from './errors.js'
import { isKeyInRange } from './key-order.js'
import { compareText } from '../lib/text/text-order.js'
import {
  revision as asRevision,
  type StoreChange,
  type Committed,
  type Condition,
  type LeaseId,
  type Revision,
  type Transaction,
  type StoreWrite,
} from './store.js'
import { transactionError } from './validate-transaction.js'

/*
 * Evaluates a batch of transactions for the memory and LMDB stores, without changing or persisting anything.
 */

export interface KeyState {
  readonly created: Revision
  readonly modified: Revision
  readonly lease: LeaseId | undefined
}

export interface StateBeforeBatch {
  readonly revision: Revision
  /** The next write gets a revision above this one too. */
  readonly skippedTo?: number
  readonly key: (key: string) => KeyState | undefined
  /** Returns the existing keys in [from, to), in order. An empty `to` is unbounded. */
  readonly keysBetween: (from: string, to: string) => Work<Iterable<string>>
  readonly isLeaseAlive: (lease: LeaseId) => boolean
  readonly keysOfLease: (lease: LeaseId) => Iterable<string>
}

/**
 * A transaction, or the deletion of a revoked or expired lease, which deletes the keys attached to it at that point.
 */
export type BatchRequest =
  | { readonly kind: 'transaction'; readonly transaction: Transaction }
  | { readonly kind: 'delete-lease'; readonly lease: LeaseId }

/** A key's state and value after the last write of a batch; undefined if it was deleted. */
export type FinalState = { readonly state: KeyState; readonly value: Uint8Array } | undefined

/** The outcome of each request in order, and their combined effect. */
export interface BatchResult {
  readonly revision: Revision
  readonly outcomes: readonly (Committed | MusterError)[]
  /** All changes in order. A key may appear more than once. */
  readonly changes: readonly StoreChange[]
  /** What to persist: one entry per changed key. */
  readonly finalStates: ReadonlyMap<string, FinalState>
  readonly deletedLeases: ReadonlySet<LeaseId>
}

/**
 * Evaluates requests in order, each seeing the effects of the previous ones. As in etcd, every request with an
 * effective write gets its own revision. A request that is invalid or fails its conditions has no effect, including on
 * the other requests. The keys of `before` must not change until the work ends.
 */
export function* evaluateBatch(requests: readonly BatchRequest[], before: StateBeforeBatch): Work<BatchResult> {
  const evaluator = new BatchEvaluator(before)
  const outcomes: (Committed | MusterError)[] = []
  for (const request of requests)
    outcomes.push(
      yield* request.kind === 'transaction'
        ? evaluator.transaction(request.transaction)
        : evaluator.deleteLease(request.lease),
    )
  return {
    revision: evaluator.revision,
    outcomes,
    changes: evaluator.changes,
    finalStates: evaluator.finalStates,
    deletedLeases: evaluator.deletedLeases,
  }
}

class BatchEvaluator {
  readonly changes: StoreChange[] = []
  readonly finalStates = new Map<string, FinalState>()
  readonly deletedLeases = new Set<LeaseId>()
  revision: Revision
  readonly #before: StateBeforeBatch

  constructor(before: StateBeforeBatch) {
    this.#before = before
    this.revision = before.revision
  }

  *transaction(transaction: Transaction): Work<Committed | MusterError> {
    const error = this.#validate(transaction)
    if (error !== undefined) return error
    for (const condition of transaction.when)
      if (!(yield* this.#holds(condition))) return { ok: false, revision: this.revision }
    yield* this.#apply(transaction.then)
    return { ok: true, revision: this.revision }
  }

  *deleteLease(lease: LeaseId): Work<Committed> {
    const candidates = new Set([...this.#before.keysOfLease(lease), ...this.finalStates.keys()])
    const attached = [...candidates].filter(key => this.#state(key)?.lease === lease)
    this.deletedLeases.add(lease)
    yield* this.#apply(attached.map(key => ({ kind: 'delete', key })))
    return { ok: true, revision: this.revision }
  }

  #state(key: string): KeyState | undefined {
    return this.finalStates.has(key) ? this.finalStates.get(key)?.state : this.#before.key(key)
  }

  /** Returns the keys in a range, in order, including earlier changes in this batch. */
  *#keysBetween(from: string, to: string): Work<string[]> {
    const keys = yield* filtering(yield* this.#before.keysBetween(from, to), key => !this.finalStates.has(key))
    let added = false
    for (const [key, final] of this.finalStates) {
      if (final === undefined || !isKeyInRange(key, from, to)) continue
      keys.push(key)
      added = true
    }
    return added ? keys.sort(compareText) : keys
  }

  *#holds(condition: Condition): Work<boolean> {
    switch (condition.test) {
      case 'absent':
        return this.#state(condition.key) === undefined
      case 'present':
        return this.#state(condition.key) !== undefined
      case 'unmodified':
        return this.#state(condition.key)?.modified === condition.modified
      case 'range-unmodified':
        return (yield* this.#keysBetween(condition.from, condition.to)).every(
          key => (this.#state(key)?.modified ?? 0) <= condition.since,
        )
    }
  }

  /** A transaction never writes a key twice, so its writes are independent. */
  *#apply(writes: readonly StoreWrite[]): Work<void> {
    const revision = asRevision(Math.max(this.revision, this.#before.skippedTo ?? 0) + 1)
    const before = this.changes.length
    for (const write of writes) {
      if (write.kind === 'put') this.#put(write, revision)
      else if (write.kind === 'delete') this.#delete(write.key, revision)
      else
        yield* visiting(yield* this.#keysBetween(write.from, write.to), key => {
          this.#delete(key, revision)
        })
    }
    if (this.changes.length > before) this.revision = revision
  }

  #put({ key, value, lease }: Extract<StoreWrite, { readonly kind: 'put' }>, modified: Revision): void {
    const created = this.#state(key)?.created ?? modified
    this.finalStates.set(key, { state: { created, modified, lease }, value })
    this.changes.push({ kind: 'put', entry: { key, value, created, modified } })
  }

  #delete(key: string, revision: Revision): void {
    if (this.#state(key) === undefined) return
    this.finalStates.set(key, undefined)
    this.changes.push({ kind: 'delete', key, revision })
  }

  #validate(transaction: Transaction): MusterError | undefined {
    for (const write of transaction.then) {
      if (write.kind === 'put' && write.lease !== undefined && !this.#isLeaseAlive(write.lease)) {
        return transactionError(transaction) ?? leaseLost(write.lease)
      }
    }
    return transactionError(transaction)
  }

  #isLeaseAlive(lease: LeaseId): boolean {
    return !this.deletedLeases.has(lease) && this.#before.isLeaseAlive(lease)
  }
}
