import type { Fields } from '../../../lib/data/plain-data.js'
import { maxOperations, putToConsul, runTransaction, type ConsulApi } from '../mirror/consul-client.js'
import type { Change, NodeUpdate } from './operations.js'

/** Half of Consul's default `txn_max_req_len`, since the count is of characters. */
const maxCharacters = 256 * 1024

/** A change that Consul rejected. Its text may name a node or service. */
export interface Rejection {
  readonly node: string
  readonly reason: string
}

/**
 * Writes updates in as few transactions as possible. One that is too large for a transaction is written in part, and
 * the next round finds the rest. A rejected change does not hold up the others.
 * @throws MusterError MIRROR_REFUSED, MIRROR_UNREACHABLE
 */
export async function writeUpdates(
  api: ConsulApi,
  updates: readonly NodeUpdate[],
  closed: AbortSignal,
): Promise<readonly Rejection[]> {
  const rejections: Rejection[] = []
  for (const batch of inTransactions(updates)) {
    const written = await commit(api, batch, rejections, closed)
    for (const { registrations } of written)
      for (const body of registrations) await putToConsul(api, '/v1/catalog/register', body, closed)
  }
  return rejections
}

/** Repeats a transaction without the changes that failed, and returns the updates that it had in the end. */
async function commit(
  api: ConsulApi,
  batch: readonly NodeUpdate[],
  rejections: Rejection[],
  closed: AbortSignal,
): Promise<readonly NodeUpdate[]> {
  const operations = operationsOf(batch)
  const errors = operations.length === 0 ? [] : await runTransaction(api, operations, closed)
  if (errors.length === 0) return batch
  const reasons = new Map(errors.map(({ index, reason }) => [operations[index], reason]))
  const remaining = batch.flatMap(update => {
    const failed = update.changes.filter(change => change.some(operation => reasons.has(operation)))
    const [reason] = failed.flat().flatMap(operation => reasons.get(operation) ?? [])
    if (reason === undefined) return [update]
    // Another writer has changed the node, which the next round sees.
    if (!reason.endsWith('index is stale')) rejections.push({ node: update.node, reason })
    if (failed[0] === update.changes[0]) return []
    return [{ ...update, changes: update.changes.filter(change => !failed.includes(change)) }]
  })
  return commit(api, remaining, rejections, closed)
}

const operationsOf = (updates: readonly NodeUpdate[]): readonly Fields[] =>
  updates.flatMap(({ changes }) => changes.flat())

const fits = (operations: readonly Fields[]): boolean =>
  operations.length <= maxOperations && JSON.stringify(operations).length <= maxCharacters

function* inTransactions(updates: readonly NodeUpdate[]): Iterable<readonly NodeUpdate[]> {
  let batch: NodeUpdate[] = []
  for (const whole of updates) {
    const update = { ...whole, changes: leadingChanges(whole.changes) }
    if (batch.length > 0 && !fits(operationsOf([...batch, update]))) {
      yield batch
      batch = []
    }
    batch.push(update)
  }
  if (batch.length > 0) yield batch
}

/** Returns the changes that fit into one transaction. Only a change that is too large by itself is cut. */
function leadingChanges(changes: readonly Change[]): readonly Change[] {
  const leading: Change[] = []
  for (const change of changes) {
    const operations = leading.flat()
    if (fits([...operations, ...change])) leading.push(change)
    else return leading.length > 1 ? leading : [...leading, change.slice(0, maxOperations - operations.length)]
  }
  return leading
}
