import type { Agent } from '../agent/index.js'
import { DnsServer } from '../dns/index.js'
import { type AgentRole, type RoleDeps, hasOwnCatalog } from './roles/role.js'

/** Creates the DNS server, with the data sources that the role provides. It does not listen yet. */
export function openDns({ settings, clock, random, log, metrics }: RoleDeps, role: AgentRole, agent: Agent): DnsServer {
  const { catalog } = role
  return new DnsServer({
    ...role.dns,
    ...(!hasOwnCatalog(role) && { fallback: role.localEntries(agent) }),
    settings,
    catalog,
    ready: () => (role.kind === 'single-server' ? agent.readiness().ready : catalog.loaded),
    log,
    metrics,
    clock,
    random,
  })
}
