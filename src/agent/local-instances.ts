import type { Instance, Node } from '../catalog/index.js'
import { sameName } from '../lib/text/same-name.js'
import type { AgentApi } from './api.js'
import { checkData, nodeData, serviceData } from './sync/catalog-data.js'

type LocalAgent = Pick<AgentApi, 'settings' | 'nodeId' | 'services' | 'checks' | 'readiness'>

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
  const services = [...agent.services().values()].filter(({ definition }) => sameName(definition.name, name))
  const ids = new Set(['', ...services.map(({ definition }) => definition.id)])
  const checks = [...agent.checks().values()].filter(({ serviceId }) => ids.has(serviceId))
  return services.map(({ definition }) => ({
    node,
    service: { ...serviceData(node.node, definition), ...unsynced },
    checks: checks
      .filter(({ serviceId }) => serviceId === '' || serviceId === definition.id)
      .map(check => ({ ...checkData(node.node, check), ...unsynced, serviceName: '', serviceTags: [] })),
  }))
}
