import { BatchFootprint } from './footprint.js'
import type { TransactionLimits } from './limits.js'
import type { CommitBatch, PendingCommit } from './pending-commit.js'

/** Maximum queued writes scanned per batch. Bounds the cost that many writes to one key impose on others. */
const maxScanned = 8192

/**
 * The transactions that wait to be sent to etcd, in submission order. Groups them into batches whose footprints (the
 * keys that they read and write) do not conflict.
 */
export class CommitQueue {
  #waiting: PendingCommit[] = []
  /** Halves of a rejected batch, which are sent unchanged and before anything else. */
  readonly #splitBatches: (readonly PendingCommit[])[] = []

  get length(): number {
    return this.#waiting.length + this.#splitBatches.length
  }

  push(commit: PendingCommit): void {
    this.#waiting.push(commit)
  }

  /** Requeues transactions at the front, preserving their order. */
  requeue(commits: readonly PendingCommit[]): void {
    this.#waiting = [...commits, ...this.#waiting]
  }

  /** Requeues transactions as two batches, to find a bad one by bisection. */
  requeueSplit(commits: readonly PendingCommit[]): void {
    const half = Math.ceil(commits.length / 2)
    for (const split of [commits.slice(0, half), commits.slice(half)])
      if (split.length > 0) this.#splitBatches.push(split)
  }

  /**
   * Removes and returns the next batch that may run alongside those in flight, or undefined if there is none. Preserves
   * order, except that a transaction that conflicts with an earlier one waits, as do all that depend on it.
   */
  takeBatch(limits: TransactionLimits, inFlight: readonly BatchFootprint[]): CommitBatch | undefined {
    const split = this.#splitBatches.findIndex(
      commits =>
        !commits.some(({ footprint }) => inFlight.some(batchFootprint => batchFootprint.conflictsWith(footprint))),
    )
    if (split >= 0) return batchOf(this.#splitBatches.splice(split, 1)[0] ?? [])
    // Split batches were submitted first, so no conflicting transaction may overtake them.
    const blocked = new BatchFootprint()
    for (const commits of this.#splitBatches) for (const { footprint } of commits) blocked.add(footprint)
    const batchFootprint = new BatchFootprint()
    const selected: PendingCommit[] = []
    const skipped: PendingCommit[] = []
    let bytes = 0
    let largest = 0
    let index = 0
    for (; index < this.#waiting.length && index < maxScanned; index++) {
      const commit = this.#waiting[index]
      if (commit === undefined) break
      const { footprint, encoded } = commit
      const isBatchFull =
        selected.length > 0
        && (bytes + encoded.bytes > limits.bytes
          || selected.length + 1 + Math.max(largest, encoded.operations) > limits.operations)
      if (isBatchFull) break
      if (
        blocked.conflictsWith(footprint)
        || batchFootprint.conflictsWith(footprint)
        || inFlight.some(other => other.conflictsWith(footprint))
      ) {
        blocked.add(footprint)
        skipped.push(commit)
        continue
      }
      batchFootprint.add(footprint)
      selected.push(commit)
      bytes += encoded.bytes
      largest = Math.max(largest, encoded.operations)
    }
    if (selected.length === 0) return undefined
    this.#waiting = skipped.length === 0 ? this.#waiting.slice(index) : [...skipped, ...this.#waiting.slice(index)]
    return { commits: selected, batchFootprint, bytes, operations: selected.length + largest }
  }

  /** Removes and returns the transactions submitted up to a time. */
  expire(before: number): PendingCommit[] {
    const expired = [...this.#splitBatches.flat(), ...this.#waiting].filter(({ submittedAt }) => submittedAt <= before)
    if (expired.length === 0) return expired
    this.#waiting = this.#waiting.filter(({ submittedAt }) => submittedAt > before)
    const splits = this.#splitBatches
      .splice(0)
      .map(commits => commits.filter(({ submittedAt }) => submittedAt > before))
      .filter(({ length }) => length > 0)
    this.#splitBatches.push(...splits)
    return expired
  }
}

function batchOf(commits: readonly PendingCommit[]): CommitBatch {
  const batchFootprint = new BatchFootprint()
  let bytes = 0
  let largest = 0
  for (const { footprint, encoded } of commits) {
    batchFootprint.add(footprint)
    bytes += encoded.bytes
    largest = Math.max(largest, encoded.operations)
  }
  return { commits, batchFootprint, bytes, operations: commits.length + largest }
}
