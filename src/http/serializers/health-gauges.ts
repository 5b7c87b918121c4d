import type { Caller } from '../../model/acl/access.js'
import { isAdvisory, type AgentApi, type LocalCheck } from '../../agent/index.js'
import type { CatalogReads } from '../../catalog/index.js'
import { servicesByHealth } from '../../fleet/index.js'
import type { RequestGauge } from '../../lib/telemetry/index.js'

/** Maximum services and local checks in a scrape. Those with trouble come first. */
const maxServices = 2000
const maxChecks = 500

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
  const services =
    server && catalog.loaded ? await servicesByHealth(catalog, caller.authorizer, agent.settings.dns.onlyPassing) : []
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

function checkGauges(node: string, all: readonly LocalCheck[]): readonly RequestGauge[] {
  const checks = all.filter(check => !isAdvisory(check))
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
    {
      name: 'health.advisory_status',
      help: '1 for the current status of an advisory check of this agent, 0 for the others',
      labelNames: ['check', 'node', 'service_id', 'service_name', 'status'],
      series: all.filter(isAdvisory).flatMap(seriesOf),
    },
  ]
}
