import { runWatch, type WatchDependencies } from './run-watch.js'
import type { WatchPlan } from './types.js'

interface Running {
  readonly stop: AbortController
  readonly ended: Promise<void>
}

/**
 * An agent's running watches. Plans are identified by content, so a watch that is unchanged by a reload keeps its
 * query, index and last data.
 */
export class Watches {
  readonly #dependencies: WatchDependencies
  readonly #running = new Map<string, Running>()

  constructor(dependencies: WatchDependencies) {
    this.#dependencies = dependencies
  }

  /** Number of running watches. */
  get size(): number {
    return this.#running.size
  }

  /** Starts new watches, stops removed ones and leaves the rest alone. Duplicate plans each run. */
  update(plans: readonly WatchPlan[]): void {
    const wanted = new Map<string, WatchPlan>()
    const seen = new Map<string, number>()
    for (const plan of plans) {
      const number = seen.get(plan.identity) ?? 0
      seen.set(plan.identity, number + 1)
      wanted.set(`${number} ${plan.identity}`, plan)
    }
    for (const [key, running] of this.#running) {
      if (wanted.has(key)) continue
      running.stop.abort()
      this.#running.delete(key)
    }
    for (const [key, plan] of wanted) {
      if (this.#running.has(key)) continue
      const stop = new AbortController()
      this.#running.set(key, { stop, ended: runWatch(plan, this.#dependencies, stop.signal) })
    }
  }

  /** Stops all watches and their handlers, and waits for them to exit. */
  async close(): Promise<void> {
    const ending = [...this.#running.values()]
    this.#running.clear()
    for (const { stop } of ending) stop.abort()
    await Promise.all(ending.map(({ ended }) => ended))
  }
}
