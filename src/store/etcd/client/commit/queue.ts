import { Claims } from './claims.js'
import type { Limits } from './limits.js'
import type { CommitBatch, PendingCommit } from './pending-commit.js'

/** Maximum queued writes scanned per batch. Bounds the cost that many writes to one key impose on others. */
const maxScanned = 8192

/** The transactions that wait to be sent, in submission order. */
export class Queue {
  #waiting: PendingCommit[] = []
  /** Halves of a rejected batch, which are sent unchanged and before anything else. */
  readonly #splitBatches: (readonly PendingCommit[])[] = []

  get length(): number {
    return this.#waiting.length + this.#splitBatches.length
  }

  push(member: PendingCommit): void {
    this.#waiting.push(member)
  }

  /** Requeues transactions at the front, preserving their order. */
  putBack(members: readonly PendingCommit[]): void {
    this.#waiting = [...members, ...this.#waiting]
  }

  /** Requeues transactions as two batches, to find a bad one by bisection. */
  putBackHalved(members: readonly PendingCommit[]): void {
    const half = Math.ceil(members.length / 2)
    for (const piece of [members.slice(0, half), members.slice(half)])
      if (piece.length > 0) this.#splitBatches.push(piece)
  }

  /**
   * Removes and returns the next batch that may run alongside those in flight, or undefined if there is none. Preserves
   * order, except that a transaction that conflicts with an earlier one waits, as do all that depend on it.
   */
  take(limits: Limits, underWay: readonly Claims[]): CommitBatch | undefined {
    const piece = this.#splitBatches.findIndex(
      members => !members.some(({ footprint }) => underWay.some(claims => claims.conflictsWith(footprint))),
    )
    if (piece >= 0) return batchOf(this.#splitBatches.splice(piece, 1)[0] ?? [])
    // Split batches came first, so nothing may overtake them.
    const blocked = new Claims()
    for (const members of this.#splitBatches) for (const { footprint } of members) blocked.add(footprint)
    const claims = new Claims()
    const taken: PendingCommit[] = []
    const left: PendingCommit[] = []
    let [bytes, largest, at] = [0, 0, 0]
    for (; at < this.#waiting.length && at < maxScanned; at++) {
      const member = this.#waiting[at]
      if (member === undefined) break
      const { footprint, encoded } = member
      const full =
        taken.length > 0
        && (bytes + encoded.bytes > limits.bytes
          || taken.length + 1 + Math.max(largest, encoded.operations) > limits.operations)
      if (full) break
      if (
        blocked.conflictsWith(footprint)
        || claims.conflictsWith(footprint)
        || underWay.some(other => other.conflictsWith(footprint))
      ) {
        blocked.add(footprint)
        left.push(member)
        continue
      }
      claims.add(footprint)
      taken.push(member)
      bytes += encoded.bytes
      largest = Math.max(largest, encoded.operations)
    }
    if (taken.length === 0) return undefined
    this.#waiting = left.length === 0 ? this.#waiting.slice(at) : [...left, ...this.#waiting.slice(at)]
    return { members: taken, claims, bytes, operations: taken.length + largest }
  }

  /** Removes and returns the transactions submitted up to a time. */
  expire(before: number): PendingCommit[] {
    const expired = [...this.#splitBatches.flat(), ...this.#waiting].filter(({ since }) => since <= before)
    if (expired.length === 0) return expired
    this.#waiting = this.#waiting.filter(({ since }) => since > before)
    const pieces = this.#splitBatches
      .splice(0)
      .map(members => members.filter(({ since }) => since > before))
      .filter(({ length }) => length > 0)
    this.#splitBatches.push(...pieces)
    return expired
  }
}

function batchOf(members: readonly PendingCommit[]): CommitBatch {
  const claims = new Claims()
  let [bytes, largest] = [0, 0]
  for (const { footprint, encoded } of members) {
    claims.add(footprint)
    bytes += encoded.bytes
    largest = Math.max(largest, encoded.operations)
  }
  return { members, claims, bytes, operations: members.length + largest }
}
