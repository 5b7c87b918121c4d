import { isAheadOfCatalog, ownHealth, type Agent } from '../agent/index.js'
import type { DnsServer } from '../dns/index.js'
import type { HttpServer } from '../http/index.js'
import { pause } from '../lib/async/pause.js'
import { untilClosed } from '../lib/async/until-closed.js'
import { type AgentRole, type RoleDeps, hasOwnCatalog } from './roles/role.js'

/** The agent and its role, and the interfaces that serve them. */
export interface ServedParts {
  readonly agent: Agent
  readonly role: AgentRole
  readonly dns: DnsServer
  readonly http: HttpServer
}

const pollIntervalMs = 500

/** While the agent's changes do not reach the catalog, lets its readers see the local state of its instances. */
export function serveOwnHealth(
  { clock, closers }: Pick<RoleDeps, 'clock' | 'closers'>,
  { agent, role, dns, http }: ServedParts,
): void {
  const task = untilClosed(async closed => {
    let wasBehind = false
    while (!closed.aborted) {
      const own = isAheadOfCatalog(agent) ? ownHealth(agent) : undefined
      if (own !== undefined || wasBehind) {
        const catalogs = [role.catalog, ...(hasOwnCatalog(role) ? [] : role.viewedCatalogs())]
        const changes = catalogs.map(({ health }) => health.correct(own))
        if (changes.includes(true)) for (const server of [dns, http]) server.clearCache()
      }
      wasBehind = own !== undefined
      await pause(clock, pollIntervalMs, closed)
    }
  })
  closers.own('own health', task)
}
