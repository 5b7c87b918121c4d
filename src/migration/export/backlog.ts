/*
 * Decides which nodes a round of the export writes.
 *
 * Invariant: a node has at most one write that the cache of Consul's catalog may lack. Until that write is read back,
 * a plan may show a difference that no longer exists, so the node is not written again.
 *
 * | state       | event                                           | next state  |
 * | ----------- | ----------------------------------------------- | ----------- |
 * | current     | the plan shows a difference                     | behind      |
 * | behind      | the wanted copy has changed, or a retry is due  | unconfirmed |
 * | behind      | the plan shows no difference                    | current     |
 * | unconfirmed | the write has been read back                    | behind      |
 *
 * A node without a record is current. A record outlives its difference by a minute, to count the attempts.
 */
import { runInSlices, visiting } from '../../lib/async/in-slices.js'
import { retryDelay } from '../../lib/async/retry-delay.js'
import { sameData } from '../../lib/data/plain-data.js'
import type { NodeCopy } from './node-copy.js'
import { livenessRemoval, nodeRemoval, nodeUpdate, type NodeUpdate } from './operations.js'
import type { ConsulNode, ExportPlan } from './plan.js'
import type { Rejection } from './write.js'

/** `since` is the time of the oldest change that Consul lacks. */
type NodeState = { readonly kind: 'current' } | { readonly kind: 'behind' | 'unconfirmed'; readonly since: number }

/** A node that differs in Consul, or that did so recently. All times are monotonic milliseconds. */
interface NodeWrites {
  readonly name: string
  /** What was last written; undefined for a removal. */
  wanted: NodeCopy | undefined
  /** How often that has been written. */
  attempts: number
  /** The size of the last update. A change counts twice, because a registration may have to follow it. */
  size: number
  writtenAt: number
  state: NodeState
  rejection: string | undefined
}

/** A renamed service with tagged addresses takes three writes, and one more is lost if another writer came first. */
const freeAttempts = 4
const backoff = { min: 1000, max: 30_000 }
/** If another writer reverts a write within this time, the next write counts as a further attempt. */
const rememberMs = 60_000

const retryAt = ({ attempts, writtenAt, rejection }: NodeWrites): number => {
  const failures = rejection === undefined ? attempts - freeAttempts + 1 : attempts
  return failures > 0 ? writtenAt + retryDelay(backoff, failures) : writtenAt
}

/** A large update takes several rounds, which count as one attempt while it shrinks. */
function countAttempt(node: NodeWrites, { changes, registrations }: NodeUpdate, now: number): void {
  const size = 2 * changes.length + registrations.length
  if (node.attempts <= 0 || size >= node.size) node.attempts++
  node.size = size
  node.writtenAt = now
}

/** A write that does not converge backs off, but a new change is never delayed. */
export class ExportBacklog {
  /** By name in lower case. */
  readonly #nodes = new Map<string, NodeWrites>()
  /** The copy that a node in Consul is known to equal. */
  readonly #equal = new WeakMap<ConsulNode, NodeCopy>()

  /** Infinity if Consul lacks no change. */
  get behindSince(): number {
    return [...this.#nodes.values()].reduce(
      (oldest, { state }) => (state.kind === 'current' ? oldest : Math.min(oldest, state.since)),
      Infinity,
    )
  }

  /** When `select` next has something to do without a change; Infinity if never. */
  get dueAt(): number {
    return [...this.#nodes.values()]
      .filter(one => one.state.kind !== 'unconfirmed')
      .map(one => (one.state.kind === 'current' ? one.writtenAt + rememberMs : retryAt(one)))
      .reduce((a, b) => Math.min(a, b), Infinity)
  }

  get rejections(): readonly Rejection[] {
    return [...this.#nodes.values()].flatMap(({ name, rejection }) =>
      rejection === undefined ? [] : { node: name, reason: rejection },
    )
  }

  /** The nodes whose writes Consul accepts, but that differ again afterwards. */
  get diverging(): readonly string[] {
    return [...this.#nodes.values()].flatMap(({ name, attempts, rejection }) =>
      attempts > freeAttempts && rejection === undefined ? name : [],
    )
  }

  /** Whether a node was written recently, given its name in lower case. */
  has(key: string): boolean {
    return this.#nodes.has(key)
  }

  /**
   * Returns the updates to write now, and counts them as attempts.
   * @param changedAt the earliest time of a change that the previous plan did not have
   */
  async select(
    { copies, removals, reclaimed }: Pick<ExportPlan, 'copies' | 'removals' | 'reclaimed'>,
    changedAt: number,
    now: number,
  ): Promise<readonly NodeUpdate[]> {
    const selected: NodeUpdate[] = []
    const differing = new Set<NodeWrites>()
    const consider = (update: NodeUpdate, wanted?: NodeCopy, existing?: ConsulNode): void => {
      const node = this.#recordOf(update.node)
      differing.add(node)
      if (node.state.kind === 'unconfirmed') return
      let since = node.state.kind === 'behind' ? node.state.since : changedAt
      const hasChanged = !sameData(node.wanted, wanted)
      if (hasChanged) {
        // If the previous write has arrived, Consul lacks only what has changed since.
        if (node.wanted !== undefined && nodeUpdate(node.wanted, existing) === undefined)
          since = Math.max(since, node.writtenAt)
        node.wanted = wanted
        node.attempts = 0
      }
      const isDue = hasChanged || now >= retryAt(node)
      node.state = { kind: isDue ? 'unconfirmed' : 'behind', since }
      if (!isDue) return
      countAttempt(node, update, now)
      selected.push(update)
    }
    for (const update of [...removals.map(nodeRemoval), ...reclaimed.map(livenessRemoval)]) consider(update)
    await runInSlices(
      visiting(copies, ({ wanted, existing }) => {
        if (existing !== undefined && this.#equal.get(existing) === wanted) return
        const update = nodeUpdate(wanted, existing)
        if (update !== undefined) consider(update, wanted, existing)
        else if (existing !== undefined) this.#equal.set(existing, wanted)
      }),
    )
    for (const [key, node] of this.#nodes) {
      if (differing.has(node) || node.state.kind === 'unconfirmed') continue
      node.state = { kind: 'current' }
      if (node.rejection !== undefined || now >= node.writtenAt + rememberMs) this.#nodes.delete(key)
    }
    return selected
  }

  /** Records Consul's response to the selected updates. */
  written(updates: readonly NodeUpdate[], rejections: readonly Rejection[]): void {
    const reasons = new Map(rejections.map(({ node, reason }) => [node, reason]))
    for (const { node } of updates) {
      const record = this.#recordOf(node)
      // The attempts that Consul rejected say nothing about whether an accepted write converges.
      if (record.rejection !== undefined && !reasons.has(node)) record.attempts = 1
      record.rejection = reasons.get(node)
    }
  }

  /** Records that the selected updates got no response, so that an outage is not followed by a backoff. */
  failed(updates: readonly NodeUpdate[]): void {
    for (const { node } of updates) this.#recordOf(node).attempts--
  }

  /** Records that the next plan reflects these writes. */
  confirmed(updates: readonly NodeUpdate[]): void {
    for (const { node } of updates) {
      const record = this.#recordOf(node)
      if (record.state.kind === 'unconfirmed') record.state = { kind: 'behind', since: record.state.since }
    }
  }

  #recordOf(name: string): NodeWrites {
    const node: NodeWrites = this.#nodes.get(name.toLowerCase()) ?? {
      name,
      wanted: undefined,
      attempts: 0,
      size: 0,
      writtenAt: -Infinity,
      state: { kind: 'current' },
      rejection: undefined,
    }
    this.#nodes.set(name.toLowerCase(), node)
    return node
  }
}
