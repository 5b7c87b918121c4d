import { isPassing, worstStatus, type CatalogReads, type Check, type Instance } from '../catalog/index.js'
import { yieldIfDue } from '../lib/async/in-slices.js'
import type { AclAuthorizer } from '../model/acl/access.js'
import { isMaintenanceCheck } from '../model/catalog/health.js'
import type { AgentGroup, ServicesStatus, ServiceStatus } from '../model/fleet-status.js'
import { timeText, type FleetFacts } from './facts.js'
import type { Selection } from './selection.js'
import { withoutRequestSecrets } from '../lib/text/request-secrets.js'

const maxOutputLength = 200

/** Worst first. An instance in maintenance has that state whatever its checks say. */
const instanceStates = ['critical', 'warning', 'maintenance', 'passing'] as const
type InstanceState = (typeof instanceStates)[number]

interface ServiceHealth extends Readonly<Record<InstanceState, number>> {
  readonly name: string
  readonly instances: readonly Instance[]
  /** For a service without instances: the node of its last one, and when that was removed. */
  readonly last?: { readonly node: string; readonly revision: number }
  readonly total: number
  /** The instances whose checks let DNS list them. */
  readonly healthy: number
}

function stateOf(instance: Instance): InstanceState {
  if (isPassing(instance)) return 'passing'
  if (worstStatus(instance.checks) !== 'critical') return 'warning'
  return instance.checks.some(({ id }) => isMaintenanceCheck(id)) ? 'maintenance' : 'critical'
}

/** Whether the checks of an instance let DNS list it. */
export const isHealthy = (instance: Instance, onlyPassing: boolean): boolean =>
  stateOf(instance) === 'passing' || (stateOf(instance) === 'warning' && !onlyPassing)

export function instanceCounts(
  instances: readonly Instance[],
  onlyPassing: boolean,
): Omit<ServiceHealth, 'name' | 'instances'> {
  const counts = { critical: 0, warning: 0, maintenance: 0, passing: 0 }
  for (const instance of instances) counts[stateOf(instance)]++
  return { ...counts, total: instances.length, healthy: counts.passing + (onlyPassing ? 0 : counts.warning) }
}

/** Returns the services that the caller may read, by ascending share of healthy instances. */
export async function servicesByHealth(
  catalog: Pick<CatalogReads, 'services' | 'health' | 'members'>,
  authorizer: AclAuthorizer,
  onlyPassing: boolean,
  selection?: Selection,
): Promise<readonly ServiceHealth[]> {
  const hasService = (name: string) =>
    selection?.hasService(name) !== false && authorizer.allows('service', 'read', name)
  const hasNode = (name: string) => selection?.hasNode(name) !== false && authorizer.allows('node', 'read', name)
  const services: ServiceHealth[] = []
  for (const { name } of [...catalog.services.names()]) {
    if (selection?.hasInstanceOf(name) === false || !hasService(name)) continue
    const instances = catalog.health.instances(name).filter(({ node }) => hasNode(node.node))
    if (instances.length > 0) services.push({ name, instances, ...instanceCounts(instances, onlyPassing) })
    await yieldIfDue()
  }
  // A service whose only machine was shut down is no longer in the catalog, but it is down.
  for (const { name, node, revision } of catalog.services.removed()) {
    if (hasService(name) && hasNode(node) && isDown(catalog, node))
      services.push({ name, instances: [], last: { node, revision }, ...instanceCounts([], onlyPassing) })
  }
  const share = ({ healthy, total }: ServiceHealth): number => healthy / Math.max(total, 1)
  return services.sort((a, b) => share(a) - share(b))
}

/** Whether a node's agent has left or failed. A service that was removed from a running node is not missing. */
function isDown({ members }: Pick<CatalogReads, 'members'>, node: string): boolean {
  const agents = members.named(node)
  return agents.length > 0 && agents.every(({ state }) => state !== 'alive')
}

/** Returns the critical instances on the nodes that count, by service. */
type CriticalInstances = (counts: (node: string) => boolean) => readonly AgentGroup[]

/** Leaves out `consul`, whose instances are the servers, and a service that was removed before its machine went. */
export async function servicesStatus(
  { catalog, onlyPassing }: FleetFacts,
  authorizer: AclAuthorizer,
  selection: Selection,
  limit: number,
): Promise<{ readonly services: ServicesStatus; readonly critical: CriticalInstances }> {
  const wasRetired = ({ last }: ServiceHealth): boolean =>
    last !== undefined && catalog.members.named(last.node).some(({ modified }) => modified > last.revision)
  const all = (await servicesByHealth(catalog, authorizer, onlyPassing, selection)).filter(
    one => one.name !== 'consul' && !wasRetired(one),
  )
  const affected = all.filter(({ passing, total }) => passing < Math.max(total, 1))
  const inState = (state: ServiceStatus['State']) => affected.filter(service => serviceState(service) === state)
  const down = inState('down')
  const degraded = inState('degraded')
  const maintenance = inState('maintenance')
  const services = {
    Total: all.length,
    Down: down.length,
    Degraded: degraded.length,
    Maintenance: maintenance.length,
    Affected: [...down, ...degraded, ...maintenance].slice(0, limit).map(service => serviceStatus(service, selection)),
  }
  return { services, critical: counts => affected.flatMap(service => criticalInstances(service, counts)) }
}

function criticalInstances({ name, instances }: ServiceHealth, counts: (node: string) => boolean): AgentGroup | [] {
  const critical = instances.filter(one => stateOf(one) === 'critical')
  const Nodes = [...new Set(critical.map(({ node }) => node.node))].filter(counts)
  return Nodes.length === 0 ? [] : { Code: 'critical', Message: `service ${JSON.stringify(name)} is critical`, Nodes }
}

function serviceState({ healthy, critical, warning, maintenance }: ServiceHealth): ServiceStatus['State'] {
  if (maintenance > 0 && critical + warning === 0) return 'maintenance'
  return healthy === 0 ? 'down' : 'degraded'
}

function serviceStatus(service: ServiceHealth, { namesNodes }: Selection): ServiceStatus {
  const { name, last, total, healthy, warning, maintenance } = service
  const parts = [
    last !== undefined
      ? `${name} has no instance, because ${last.node} is gone`
      : `${name} has ${healthy} of ${total} healthy instances${namesNodes ? ' on the selected nodes' : ''}`,
    ...(warning > 0 ? [`${warning} with a warning`] : []),
    ...(maintenance > 0 ? [`${maintenance} in maintenance`] : []),
  ]
  const check = worstCheck(service)
  const output = check && (isMaintenanceCheck(check.id) ? check.notes : check.output)
  const [line = ''] = (output ?? '').trim().split(/[\r\n]/, 1)
  // The status ends up in the logs of deployment jobs.
  const Output = withoutRequestSecrets(line.slice(0, 10 * maxOutputLength)).slice(0, maxOutputLength)
  return {
    Name: name,
    State: serviceState(service),
    Instances: total,
    Healthy: healthy,
    Maintenance: maintenance,
    Message: parts.join(', '),
    Check: check && { Node: check.node, CheckID: check.id, Output, Since: timeText(check.since) },
  }
}

function worstCheck(service: ServiceHealth): Check | undefined {
  const state = instanceStates.find(one => service[one] > 0)
  const { checks = [] } = service.instances.find(instance => stateOf(instance) === state) ?? {}
  return checks.find(({ id, status }) => (state === 'maintenance' ? isMaintenanceCheck(id) : status === state))
}
