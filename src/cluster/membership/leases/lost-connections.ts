import type { Catalog } from '../../../catalog/index.js'
import type { Clock, Timer } from '../../../lib/async/clock.js'
import type { LeaseGroups } from './lease-groups.js'
import { leaseTtl, markerTtl } from './lease-ttl.js'

export interface LostConnectionsDeps {
  readonly catalog: Catalog
  readonly groups: LeaseGroups
  readonly clock: Clock
}

/** After losing its connection, an agent has the TTL of a small cluster to send a heartbeat. */
const shortTtl = leaseTtl(0)

/**
 * Detects failed agents sooner than the long leases of a large cluster would. Each client agent holds an event long
 * poll open to its server, which closes if the agent exits. A live agent then immediately sends a heartbeat to any
 * server. One that sends none loses its marker, so that the leader has it probed.
 */
export class LostConnections {
  readonly #deps: LostConnectionsDeps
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
    // Agents under another server's lease are that server's responsibility.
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
