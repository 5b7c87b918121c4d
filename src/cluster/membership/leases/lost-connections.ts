import type { Catalog } from '../../../catalog/index.js'
import type { Clock, Timer } from '../../../lib/async/clock.js'
import type { LeaseGroups } from './lease-groups.js'
import { leaseTtl, markerTtl } from './lease-ttl.js'

/*
 * Detects exited client agents early in a large cluster.
 *
 * Each live member has a liveness marker, a leased store key. When the marker is gone, the leader probes the member and
 * marks it as failed unless it responds. Normally that takes the member's TTL, which grows with the cluster. After a
 * lost connection, the shortest TTL applies instead.
 */

export interface LostConnectionsDeps {
  readonly catalog: Catalog
  /** Tracks the heartbeats of this server's client agents and deletes the markers of silent ones. */
  readonly groups: LeaseGroups
  readonly clock: Clock
}

/** The shortest member TTL. `markerTtl` of it is the wait for a heartbeat; the rest is left for the probe. */
const shortTtl = leaseTtl(0)

/**
 * Each client agent holds a long poll for user events open to its server, which closes if the agent exits. An agent
 * that is still running sends a heartbeat within a second of losing it. If none arrives, its marker is deleted early.
 */
export class LostConnections {
  readonly #deps: LostConnectionsDeps
  /** By node ID, the timers that wait for a heartbeat. */
  readonly #suspected = new Map<string, Timer>()

  constructor(deps: LostConnectionsDeps) {
    this.#deps = deps
  }

  /** Reports that the connection of a node's agent closed. */
  report(node: string): void {
    const { catalog, groups, clock } = this.#deps
    const agent = catalog.members.named(node).find(({ state }) => state === 'alive')?.info
    if (agent === undefined || this.#suspected.has(agent.id)) return
    const lastHeartbeatAt = groups.lastHeartbeatAt(agent.id)
    const ttl = catalog.aliveMarks.get(agent.id)?.ttl ?? 0
    // Skip an agent that sends its heartbeats to another server, or whose TTL is already the shortest.
    if (lastHeartbeatAt === undefined || ttl <= shortTtl) return
    const timer = clock.after(markerTtl(shortTtl), () => {
      this.#suspected.delete(agent.id)
      if (groups.lastHeartbeatAt(agent.id) === lastHeartbeatAt) groups.expireEarly(agent.id)
    })
    this.#suspected.set(agent.id, timer)
  }

  close(): void {
    for (const timer of this.#suspected.values()) timer.cancel()
    this.#suspected.clear()
  }
}
