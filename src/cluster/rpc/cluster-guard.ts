import type { Clock } from '../../lib/async/clock.js'
import { evictOldest } from '../../lib/data/evict-oldest.js'
import { MusterError } from '../../lib/errors.js'
import type { Problem } from '../../lib/problem.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import { pinnedId, unpinned } from './pinned-address.js'

/** A skipped address is a problem for this many ms after the last attempt, which exceeds every retry delay. */
const reportMs = 30_000
const maxReported = 16

const remedies = {
  lan: 'no action is needed if the address was reused; if this agent belongs in that cluster, run "muster join ADDRESS" on it',
  wan: 'if that datacenter was rebuilt, run "muster join -wan ADDRESS"; if the server that had the address is gone for good, run "muster force-leave NODE.DATACENTER"',
}

/**
 * Prevents an agent from talking to another cluster at an address that it remembers. Its requests carry its cluster ID,
 * or that of a pinned address, and an agent with another ID rejects them unprocessed. An agent that has not joined
 * yet has no ID, and counts as part of any cluster.
 */
export class ClusterGuard {
  readonly #clock: Clock
  readonly #log: DeduplicatingLog
  readonly #isServer: boolean
  readonly #skipped = new Map<string, { readonly id: string; readonly since: number; readonly at: number }>()
  #source: () => string | undefined = () => undefined

  constructor({ isServer, clock, log }: { readonly isServer: boolean; readonly clock: Clock; readonly log: Logger }) {
    this.#isServer = isServer
    this.#clock = clock
    this.#log = new DeduplicatingLog(log, clock)
  }

  /** The ID of this agent's cluster; undefined if it knows none. */
  get id(): string | undefined {
    return this.#source()
  }

  setSource(source: () => string | undefined): void {
    this.#source = source
  }

  /**
   * Whether to serve a request with this cluster ID. A server that has no ID yet rejects every request that carries an
   * ID. It would otherwise hold the request until it has formed or joined a cluster, which may not be the caller's
   * cluster.
   */
  admits(callerId: string | undefined): boolean {
    const { id } = this
    return callerId === undefined || (id === undefined ? !this.#isServer : id === callerId)
  }

  /**
   * Reports that the agent at an address is not in the expected cluster, and returns the error for the request.
   * @param id that agent's cluster ID; undefined for a server without a cluster, which is not reported as a problem
   */
  recordSkipped(address: string, id: string | undefined): MusterError {
    if (id === undefined) return new MusterError('CLUSTER_OTHER', 'the server there has not joined a cluster yet')
    const at = this.#clock.monotonic()
    const before = this.#skipped.get(address)
    const since = before !== undefined && at - before.at < reportMs ? before.since : this.#clock.now()
    this.#skipped.set(address, { id, since, at })
    evictOldest(this.#skipped, maxReported)
    const fields = { address: unpinned(address), cluster: id }
    this.#log.log('warn', 'skipping an address that belongs to another cluster', address, fields)
    return new MusterError('CLUSTER_OTHER', causeOf(id), { hint: remedyFor(address) })
  }

  /** Reports the cluster ID in a response from an address. */
  recordResponse(address: string, id: string | undefined): void {
    if (id !== undefined && id === this.#expectedAt(address)) this.#skipped.delete(address)
  }

  problems(): readonly Problem[] {
    const now = this.#clock.monotonic()
    return [...this.#skipped]
      .filter(([address, { id, at }]) => id !== this.#expectedAt(address) && now - at < reportMs)
      .map(([address, { id, since }]) => ({
        code: 'cluster-mismatch',
        subject: unpinned(address),
        cause: causeOf(id),
        remedy: remedyFor(address),
        since,
      }))
  }

  #expectedAt(address: string): string | undefined {
    return pinnedId(address) ?? this.id
  }
}

const remedyFor = (address: string): string => (pinnedId(address) === undefined ? remedies.lan : remedies.wan)

const causeOf = (id: string): string => `the agent at this address belongs to another cluster (${id})`
