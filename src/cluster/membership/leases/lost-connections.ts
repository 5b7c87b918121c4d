import type { Catalog } from '../../../catalog/index.js'
import type { Clock, Timer } from '../../../lib/async/clock.js'
import { shortestTimings, timings } from '../../timings.js'
import type { OverloadMonitor } from '../overload-monitor.js'
import type { LeaseGroups } from './lease-groups.js'

/*
 * Detects exited client agents early in a large cluster. A liveness marker normally lasts for the member's TTL, which
 * grows with the cluster. After a lost connection, the shortest TTL applies instead.
 */

export interface LostConnectionsDeps {
  readonly catalog: Catalog
  /** Tracks the heartbeats of this server's client agents and deletes the markers of silent ones. */
  readonly leaseGroups: LeaseGroups
  readonly overload: Pick<OverloadMonitor, 'wasOverloadedWithin'>
  readonly clock: Clock
}

/**
 * Each client agent holds a long poll for user events open to its server, which closes if the agent exits. An agent
 * that is still running sends a heartbeat soon after losing it. If none arrives, its marker is deleted early, unless
 * this server was overloaded: it may not have read the heartbeat yet.
 */
export class LostConnections {
  readonly #deps: LostConnectionsDeps
  /** By node ID, the timers that wait for a heartbeat. */
  readonly #heartbeatTimers = new Map<string, Timer>()

  constructor(deps: LostConnectionsDeps) {
    this.#deps = deps
  }

  /** Reports that the connection of a node's agent closed. */
  report(node: string): void {
    const { catalog, leaseGroups, overload, clock } = this.#deps
    const agent = catalog.members.named(node).find(({ state }) => state === 'alive')?.info
    if (agent === undefined || this.#heartbeatTimers.has(agent.id)) return
    const lastHeartbeatAt = leaseGroups.lastHeartbeatAt(agent.id)
    const ttl = catalog.livenessMarkers.get(agent.id)?.ttl ?? 0
    // Skip an agent that sends its heartbeats to another server, or whose TTL is already the shortest.
    if (lastHeartbeatAt === undefined || ttl <= shortestTimings.leaseMs) return
    const timer = clock.after(shortestTimings.markerMs, () => {
      this.#heartbeatTimers.delete(agent.id)
      if (overload.wasOverloadedWithin(timings(ttl).overloadHoldMs)) return
      if (leaseGroups.lastHeartbeatAt(agent.id) === lastHeartbeatAt) leaseGroups.expireEarly(agent.id)
    })
    this.#heartbeatTimers.set(agent.id, timer)
  }

  close(): void {
    for (const timer of this.#heartbeatTimers.values()) timer.cancel()
    this.#heartbeatTimers.clear()
  }
}
