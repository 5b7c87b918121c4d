import type { Agent } from '../agent/index.js'
import { createDnsServer, type DnsServer } from '../dns/index.js'
import type { AgentRole, RoleDeps } from './roles/role.js'

/** Creates the DNS server, with the data sources that the role provides. It does not listen yet. */
export function openDns({ settings, clock, random, log, metrics }: RoleDeps, role: AgentRole, agent: Agent): DnsServer {
  const { catalog, localEntries } = role
  const { queries, remote, views, freshness, access } = role.dns
  return createDnsServer({
    settings,
    catalog,
    ready: () => (role.isSingleServer ? agent.readiness().ready : catalog.loaded),
    log,
    metrics,
    clock,
    random,
    ...(queries && { queries }),
    ...(remote && { remote }),
    ...(views && { views }),
    ...(freshness && { freshness }),
    ...(access && { access }),
    ...(localEntries && { fallback: localEntries(agent) }),
  })
}
