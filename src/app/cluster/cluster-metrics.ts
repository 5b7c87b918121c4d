import type { Catalog } from '../../catalog/index.js'
import type { Membership } from '../../cluster/index.js'
import { version } from '../../version.js'
import type { Metrics } from '../../lib/telemetry/index.js'

/** Registers each agent's own gauges and, on servers, the datacenter-wide ones. Values are computed at scrape time. */
export function registerClusterMetrics(metrics: Metrics, membership: Membership, catalog: Catalog): void {
  metrics.gauges('build_info', 'Always 1, labeled with the version of this agent', {
    label: 'version',
    read: () => ({ [version]: 1 }),
  })
  metrics.gauge('cluster.has_leader', '1 if this agent knows a leader, 0 otherwise', () =>
    Number(membership.leader() !== ''),
  )
  // Client agents know only the entries that they have queried.
  if (membership.operator === undefined) return
  metrics.gauges('cluster.members', 'Agents in this datacenter by status, as seen by this server', {
    label: 'status',
    read: () => {
      const count = { alive: 0, leaving: 0, left: 0, failed: 0 }
      for (const { status } of membership.members()) count[status]++
      return count
    },
  })
  metrics.gauge(
    'cluster.silent_members',
    'Agents that count as alive although they are not in contact with a server',
    () => membership.members().filter(({ absence }) => absence?.reason === 'silent').length,
  )
  metrics.gauges('catalog.checks', 'Checks in this datacenter by status, as seen by this server', {
    label: 'status',
    read: () =>
      Object.fromEntries(['passing', 'warning', 'critical'].map(status => [status, catalog.checks.countOf(status)])),
  })
  metrics.gauge('state.nodes', 'Nodes in this datacenter', () => [...catalog.nodes.all()].length)
  metrics.gauge(
    'state.services',
    'Distinct service names in this datacenter',
    () => [...catalog.services.names()].length,
  )
}
