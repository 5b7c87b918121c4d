import type { Clock } from '../../lib/async/clock.js'
import type { Problem } from '../../lib/problem.js'
import { defaultLockDelay } from '../../model/catalog/lock-delay.js'

/**
 * The minimum time for which the previous cluster's data is used: a few seconds for this agent to connect, plus 30 s
 * for the other agents to register.
 */
const minPreviousDataMs = 35_000

/**
 * The time after a client agent has moved to another cluster. That catalog may be new and still nearly empty, so the
 * agent continues to use the data of the previous cluster, as in an outage.
 */
export class ClusterChange {
  readonly #clock: Clock
  readonly #listeners: ((previousDataMs: number) => void)[] = []
  #left: string | undefined
  #locksEndAt = -Infinity
  #last: { readonly id: string; readonly since: number; readonly until: number } | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Milliseconds until the data of the new cluster applies; 0 if it does. */
  get remainingMs(): number {
    return this.#last === undefined ? 0 : Math.max(0, this.#last.until - this.#clock.monotonic())
  }

  /** Milliseconds until the holders of the previous cluster's locks must have stopped; 0 if they have. */
  get lockDelayMs(): number {
    return Math.max(0, this.#locksEndAt - this.#clock.monotonic())
  }

  onStart(listener: (previousDataMs: number) => void): void {
    this.#listeners.push(listener)
  }

  /**
   * Records a move to the cluster `id`. If the agent returns to the cluster that it last left, for example after that
   * cluster was restored, the new data applies at once.
   * @param leaseMs scales the wait: a larger cluster has a longer lease, and its agents need longer to move
   * @param from the ID of the cluster that the agent leaves
   */
  start(id: string, leaseMs: number, from?: string): void {
    const previousDataMs = id === this.#left ? 0 : Math.max(minPreviousDataMs, 2 * leaseMs)
    // A restored cluster delays its locks by itself.
    this.#locksEndAt = id === this.#left ? -Infinity : this.#clock.monotonic() + defaultLockDelay
    this.#left = from
    this.#last = { id, since: this.#clock.now(), until: this.#clock.monotonic() + previousDataMs }
    for (const listener of this.#listeners) listener(previousDataMs)
  }

  problems(): readonly Problem[] {
    if (this.#last === undefined || this.remainingMs === 0) return []
    const seconds = Math.ceil(this.remainingMs / 1000)
    return [
      {
        code: 'cluster-changed',
        subject: this.#last.id,
        cause: `this agent has moved to another cluster; DNS and templates use the previous data for another ${seconds} s`,
        remedy:
          'wait; if it should not have changed its cluster, correct retry_join and run "muster join ADDRESS" on this agent',
        since: this.#last.since,
      },
    ]
  }
}
