import { mapConcurrently } from '../../lib/async/map-concurrently.js'
import { number, text } from '../../lib/json/lenient.js'
import { fieldsOf, type Fields } from '../../lib/data/plain-data.js'
import { errorCode, errorMessage, MusterError } from '../../lib/errors.js'
import { nodeKeyOf } from '../cache/requests.js'
import { putToConsul, queryConsul, rowsOf, runTransaction, type ConsulApi } from '../mirror/consul-client.js'
import { exporterOf, markKey } from './mark.js'
import type { NodeUpdate } from './operations.js'
import { inTransactions, type UpdatePart } from './transactions.js'
import { meansStaleIndex } from '../../model/api/error-texts.js'

/** A change that Consul rejected. Its text may name a node or service. */
export interface Rejection {
  readonly node: string
  readonly reason: string
}

export interface WriteContext {
  readonly consul: ConsulApi
  readonly clusterId: string
  readonly closed: AbortSignal
}

const concurrentRegistrations = 8
/** What one node may write in a round, so that it does not delay the others. About 350 services with a check fit. */
const perNode = { transactions: 12, registrations: 400 }

/** Writes the copies of nodes to Consul, and never a node that has meanwhile got another owner. */
export class CopyWriter {
  /** The last `ModifyIndex` at which each node was this cluster's copy, by name in lower case. */
  readonly #indexes = new Map<string, number>()

  /**
   * Writes updates in as few transactions as possible. A rejected change does not hold up the others. A very large
   * update is written in part, and the next round finds the rest.
   * @throws MusterError MIRROR_REFUSED, MIRROR_UNREACHABLE
   */
  async write(updates: readonly NodeUpdate[], context: WriteContext): Promise<readonly Rejection[]> {
    const rejections: Rejection[] = []
    const canGuard = (update: NodeUpdate): boolean => update.guard === undefined || this.#indexOf(update) !== undefined
    let pending = updates
    let passes = 0
    while (pending.length > 0 && passes < perNode.transactions) {
      const rejectedBefore = rejections.length
      if (!pending.every(canGuard)) await this.#readIndexes(pending, context)
      const remaining: NodeUpdate[] = []
      for (const batch of inTransactions(pending.filter(canGuard))) {
        const written = await this.#commit(batch, rejections, context)
        remaining.push(...written.flatMap(({ rest }) => rest ?? []))
        rejections.push(...(await register(written, context)))
      }
      pending = remaining
      // Rejected changes return in every round, and must not use up the limit.
      if (rejections.length === rejectedBefore) passes++
    }
    return rejections
  }

  #indexOf({ node, guard }: NodeUpdate): number | undefined {
    return guard?.state === 'absent' ? 0 : this.#indexes.get(node.toLowerCase())
  }

  async #readIndexes(updates: readonly NodeUpdate[], { consul, clusterId, closed }: WriteContext): Promise<void> {
    const unmarked = new Set(
      updates.flatMap(({ node, guard }) => (guard?.state === 'unmarked' ? node.toLowerCase() : [])),
    )
    const filter = unmarked.size === 0 ? `&node-meta=${markKey}:${clusterId}` : ''
    const entries = await rowsOf(await queryConsul(consul, `/v1/catalog/nodes?leader${filter}`, 0, closed))
    this.#indexes.clear()
    this.#record(entries, clusterId)
    this.#record(
      entries.filter(entry => unmarked.has(nodeKeyOf(entry)) && text(entry.ID) === ''),
      '',
    )
  }

  #record(entries: readonly Fields[], mark: string): void {
    for (const entry of entries)
      if (exporterOf(entry) === mark) this.#indexes.set(nodeKeyOf(entry), number(entry.ModifyIndex, 0))
  }

  /** Repeats a transaction without the changes that failed, and returns the parts that it had in the end. */
  async #commit(
    batch: readonly UpdatePart[],
    rejections: Rejection[],
    context: WriteContext,
  ): Promise<readonly UpdatePart[]> {
    const parts = batch.map(part => ({ part, required: [...this.#guardOf(part.now), ...part.now.nodeChecks] }))
    const operations = parts.flatMap(({ part, required }) => [...required, ...part.now.changes.flat()])
    if (operations.length === 0) return batch
    const { results, errors } = await runTransaction(context.consul, operations, context.closed).catch(
      (error: unknown) => {
        if (!(error instanceof MusterError) || error.status !== 413) throw error
        // An operation that is too large has a transaction of its own, after the node's guard.
        return { results: [], errors: [{ index: operations.length - 1, reason: error.message }] }
      },
    )
    if (errors.length === 0) {
      for (const { now } of batch) this.#indexes.delete(now.node.toLowerCase())
      this.#record(
        results.map(({ Node }) => fieldsOf(Node)),
        context.clusterId,
      )
      return batch
    }
    const reasons = new Map(errors.map(({ index, reason }) => [operations[index], reason]))
    const hasFailed = (change: readonly Fields[]): boolean => change.some(operation => reasons.has(operation))
    const remaining = parts.flatMap(({ part, required }) => {
      const { node, changes } = part.now
      const [reason] = [...required, ...changes.flat()].flatMap(operation => reasons.get(operation) ?? [])
      // Another writer has changed the node, which the next round sees.
      if (reason !== undefined && meansStaleIndex(reason)) this.#indexes.delete(node.toLowerCase())
      else if (reason !== undefined) rejections.push({ node, reason })
      return hasFailed(required)
        ? []
        : { ...part, now: { ...part.now, changes: changes.filter(one => !hasFailed(one)) } }
    })
    return this.#commit(remaining, rejections, context)
  }

  #guardOf(update: NodeUpdate): readonly Fields[] {
    const { guard } = update
    return guard === undefined
      ? []
      : [{ Node: { Verb: guard.verb, Node: { ...guard.node, ModifyIndex: this.#indexOf(update) } } }]
  }
}

async function register(
  written: readonly UpdatePart[],
  { consul, closed }: WriteContext,
): Promise<readonly Rejection[]> {
  const requests = written.flatMap(({ now: { node, registrations } }) =>
    registrations.slice(0, perNode.registrations).map(body => ({ node, body })),
  )
  const rejections: Rejection[] = []
  await mapConcurrently(requests, concurrentRegistrations, ({ node, body }) =>
    putToConsul(consul, '/v1/catalog/register', body, closed).catch((error: unknown) => {
      if (errorCode(error) !== 'MIRROR_REFUSED') throw error
      rejections.push({ node, reason: errorMessage(error) })
    }),
  )
  return rejections
}
