import type { Caller } from '../../model/acl/access.js'
import type { AgentApi, LocalCheck } from '../../agent/index.js'
import { isPassing, worstStatus, type CatalogReads } from '../../catalog/index.js'
import { nextTurn } from '../../lib/async/next-turn.js'
import type { RequestGauge } from '../../lib/telemetry/index.js'

/** Maximum services and local checks in a scrape. Those with trouble come first. */
const maxServices = 2000
const maxChecks = 500
/** Instances counted per turn of the event loop. */
const instancesPerTurn = 2000

interface HealthSources {
  readonly agent: Pick<AgentApi, 'checks' | 'settings'>
  readonly catalog: Pick<CatalogReads, 'loaded' | 'services' | 'health' | 'members'>
}

/**
 * Returns the health of what the caller may read: this agent's own checks, with the names and labels of
 * consul_exporter, and on a server the instances of each service.
 */
export async function healthGauges(sources: HealthSources, caller: Caller): Promise<readonly RequestGauge[]> {
  const { agent, catalog } = sources
  const { nodeName: node, server } = agent.settings
  const checks = [...agent.checks().values()]
    .filter(({ serviceId, serviceName }) =>
      serviceId === ''
        ? caller.authorizer.allows('node', 'read', node)
        : caller.authorizer.allows('service', 'read', serviceName),
    )
    .sort((a, b) => Number(a.status === 'passing') - Number(b.status === 'passing'))
  // A client agent knows only the services that it has queried.
  const services = server && catalog.loaded ? await countInstances(sources, caller) : []
  const perService = (field: 'total' | 'healthy'): RequestGauge['series'] =>
    services.slice(0, maxServices).map(one => ({ labels: { service_name: one.name }, value: one[field] }))
  const omitted = { services: services.length - maxServices, checks: checks.length - maxChecks }
  return [
    {
      name: 'catalog.service_instances',
      help: 'Instances of a service in this datacenter',
      labelNames: ['service_name'],
      series: perService('total'),
    },
    {
      name: 'catalog.service_healthy_instances',
      help: 'Instances of a service whose checks let DNS list them',
      labelNames: ['service_name'],
      series: perService('healthy'),
    },
    ...checkGauges(node, checks.slice(0, maxChecks)),
    {
      name: 'health.omitted',
      help: 'Services and checks that exceed the limits of the health metrics',
      labelNames: ['kind'],
      series: Object.entries(omitted).map(([kind, excess]) => ({ labels: { kind }, value: Math.max(0, excess) })),
    },
  ]
}

/** Returns the services by ascending share of healthy instances. */
async function countInstances({ agent, catalog }: HealthSources, { authorizer }: Caller) {
  const { onlyPassing } = agent.settings.dns
  const services: { readonly name: string; readonly total: number; readonly healthy: number }[] = []
  let counted = 0
  for (const { name } of [...catalog.services.names()]) {
    if (!authorizer.allows('service', 'read', name)) continue
    const all = catalog.health.instances(name)
    const visible = all.filter(({ node }) => authorizer.allows('node', 'read', node.node))
    const healthy = visible.filter(one => (onlyPassing ? isPassing(one) : worstStatus(one.checks) !== 'critical'))
    if (visible.length > 0) services.push({ name, total: visible.length, healthy: healthy.length })
    if ((counted += all.length) < instancesPerTurn) continue
    counted = 0
    await nextTurn()
  }
  // Without a series, no alert would fire for a service whose only machine was shut down.
  for (const { name, node } of catalog.services.removed()) {
    const isVisible = authorizer.allows('service', 'read', name) && authorizer.allows('node', 'read', node)
    if (isVisible && isDown(catalog, node)) services.push({ name, total: 0, healthy: 0 })
  }
  const share = ({ healthy, total }: (typeof services)[number]): number => healthy / Math.max(total, 1)
  return services.sort((a, b) => share(a) - share(b))
}

/** Whether a node's agent has left or failed. A service that was removed from a running node is not missing. */
function isDown({ members }: HealthSources['catalog'], node: string): boolean {
  const agents = members.named(node)
  return agents.length > 0 && agents.every(({ state }) => state !== 'alive')
}

function checkGauges(node: string, checks: readonly LocalCheck[]): readonly RequestGauge[] {
  const seriesOf = ({ id, status: current, type, serviceId, serviceName }: LocalCheck): RequestGauge['series'] =>
    ['passing', 'warning', 'critical', 'maintenance'].map(status => ({
      labels: {
        check: id,
        node,
        ...(serviceId !== '' && { service_id: serviceId, service_name: serviceName }),
        status,
      },
      value: Number(status === (type === 'maintenance' ? type : current)),
    }))
  return [
    {
      name: 'health.node_status',
      help: '1 for the current status of a node check of this agent, 0 for the others',
      labelNames: ['check', 'node', 'status'],
      series: checks.filter(({ serviceId }) => serviceId === '').flatMap(seriesOf),
    },
    {
      name: 'health.service_status',
      help: '1 for the current status of a service check of this agent, 0 for the others',
      labelNames: ['check', 'node', 'service_id', 'service_name', 'status'],
      series: checks.filter(({ serviceId }) => serviceId !== '').flatMap(seriesOf),
    },
  ]
}
