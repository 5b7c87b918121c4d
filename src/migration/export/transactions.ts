// Packs the updates of nodes into transactions within Consul's limits.

import type { Fields } from '../../lib/data/plain-data.js'
import { maxOperations } from '../mirror/consul-client.js'
import type { Change, NodeUpdate } from './operations.js'

/** Half of Consul's default `txn_max_req_len`, since the count is of characters. */
const maxCharacters = 256 * 1024

/** The part of an update that one transaction writes, and what remains for later ones. */
export interface UpdatePart {
  readonly now: NodeUpdate
  readonly rest: NodeUpdate | undefined
}

/** Yields transactions that together have the first part of each update. */
export function* inTransactions(updates: readonly NodeUpdate[]): Iterable<readonly UpdatePart[]> {
  let batch: UpdatePart[] = []
  let room = new Room()
  for (const update of updates) {
    const part = firstPart(update)
    const operations = [update.guard?.node ?? {}, ...part.now.nodeChecks, ...part.now.changes.flat()]
    if (!room.take(operations) && batch.length > 0) {
      yield batch
      batch = []
      room = new Room()
      room.take(operations)
    }
    batch.push(part)
  }
  if (batch.length > 0) yield batch
}

/** What is left of a transaction's limits. */
class Room {
  #operations = maxOperations
  #characters = maxCharacters

  /** Returns whether the operations fit. After some did not fit, no others do. */
  take(operations: readonly Fields[]): boolean {
    if (this.#operations < 0) return false
    this.#operations -= operations.length
    this.#characters -= JSON.stringify(operations).length
    return this.#operations >= 0 && this.#characters >= 0
  }

  /** Returns the leading operations that fit, and at least one. */
  takeLeading(change: Change): Change {
    return change.filter((operation, at) => this.take([operation]) || at === 0)
  }
}

/** Only a change that is too large for a transaction by itself is cut. */
function firstPart(update: NodeUpdate): UpdatePart {
  const room = new Room()
  room.take([update.guard?.node ?? {}])
  const nodeChecks = room.takeLeading(update.nodeChecks)
  const changes: Change[] = []
  const later: Change[] = []
  for (const [at, change] of update.changes.entries()) {
    const leading = at + nodeChecks.length === 0 ? room.takeLeading(change) : room.take(change) ? change : []
    if (leading.length > 0) changes.push(leading)
    if (leading.length < change.length) later.push(change.slice(leading.length))
  }
  const laterChecks = update.nodeChecks.slice(nodeChecks.length)
  if (later.length + laterChecks.length === 0) return { now: update, rest: undefined }
  const guard = update.guard && { ...update.guard, state: 'marked' as const }
  return {
    now: { ...update, nodeChecks, changes, registrations: [] },
    rest: { ...update, ...(guard && { guard }), nodeChecks: laterChecks, changes: later },
  }
}
