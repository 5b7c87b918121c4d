import type { Check, Instance, Node, OwnHealth } from '../catalog/index.js'
import { sameName } from '../lib/text/same-name.js'
import { maxReportedEntries, type ReportedCheck, type StatusReport } from '../model/catalog/status-report.js'
import type { AgentApi } from './api.js'
import { checkData, nodeData, serviceData } from './sync/catalog-data.js'

type LocalAgent = Pick<AgentApi, 'settings' | 'nodeId' | 'services' | 'health' | 'readiness' | 'isDenied'>

const unsynced = { created: 1, modified: 1 } as Pick<Node, 'created' | 'modified'>

/** Returns this node as a sync would write it, or undefined while the agent is starting or leaving. */
export function localNode(agent: LocalAgent): Node | undefined {
  const readiness = agent.readiness()
  if (!readiness.ready && readiness.restored !== true) return undefined
  return { ...nodeData(agent.settings, agent.nodeId), ...unsynced }
}

/** Returns this agent's instances of a service as a sync would write them, with their checks and those of the node. */
export function localInstances(agent: LocalAgent, name: string): readonly Instance[] {
  const node = localNode(agent)
  if (node === undefined) return []
  const services = [...agent.services().values()].filter(
    service => sameName(service.definition.name, name) && !agent.isDenied(service),
  )
  return services.map(({ definition }) => ({
    node,
    service: { ...serviceData(node.node, definition), ...unsynced },
    checks: localChecks(agent, definition.id),
  }))
}

/** Replaces the checks of this node's instances with their local state, and omits those that have been deregistered. */
export function withLocalChecks(agent: LocalAgent, instances: readonly Instance[]): readonly Instance[] {
  if (localNode(agent) === undefined) return instances
  return instances.flatMap(instance => {
    const { node, service } = instance
    if (!sameName(node.node, agent.settings.nodeName)) return instance
    return agent.services().has(service.id) ? { ...instance, checks: localChecks(agent, service.id) } : []
  })
}

/** A sync that works takes less time than this, in milliseconds. */
const maxSyncMs = 500

/** Whether the agent has local changes that it cannot sync. */
export const isAheadOfCatalog = ({ syncLagMs }: { readonly syncLagMs: number }): boolean => syncLagMs >= maxSyncMs

/** Returns undefined while the agent is starting or leaving. */
export function ownHealth(agent: LocalAgent): OwnHealth | undefined {
  if (localNode(agent) === undefined) return undefined
  return {
    node: agent.settings.nodeName,
    nodeId: agent.nodeId,
    tagsOf: id => agent.services().get(id)?.definition.tags,
    checksOf: id => checksOf(agent, id),
  }
}

/** Returns undefined while the agent is starting or leaving. */
export function statusReport(agent: LocalAgent): StatusReport | undefined {
  if (localNode(agent) === undefined) return undefined
  const all = [...agent.health.checks().values()]
  const isComplete = agent.services().size + all.length <= maxReportedEntries
  const checks = all
    .sort((a, b) => (b.since ?? 0) - (a.since ?? 0))
    .slice(0, maxReportedEntries)
    .map(({ id, serviceId, status }): ReportedCheck => [id, serviceId, status])
  return { checks, ...(isComplete && { services: [...agent.services().keys()] }) }
}

const localChecks = (agent: LocalAgent, serviceId: string): readonly Check[] => [
  ...checksOf(agent, ''),
  ...checksOf(agent, serviceId),
]

const checksOf = (agent: LocalAgent, serviceId: string): readonly Check[] =>
  agent.health.checksOfService(serviceId).map(check => ({
    ...checkData(agent.settings.nodeName, check),
    ...unsynced,
    serviceName: '',
    serviceTags: [],
  }))
