// What the gate needs to tell a standby instance from one that a deployment has broken.
import { hash } from 'node:crypto'
import { maskedOutput } from '../../checks/index.js'
import type { CheckDefinition } from '../../config/index.js'
import { isMaintenanceCheck } from '../../model/catalog/health.js'
import { serviceGroup, type ObservedInstance } from '../../model/observed-check.js'
import type { AgentApi, LocalCheck } from '../api.js'

export function observeInstances(agent: Pick<AgentApi, 'services' | 'health'>): readonly ObservedInstance[] {
  const isDown = ({ id, status }: LocalCheck): boolean => status === 'critical' && !isMaintenanceCheck(id)
  return [...agent.services()].map(([id, { definition }]) => ({
    group: serviceGroup(id),
    service: definition.name,
    isUp: !agent.health.checksOfService(id).some(isDown),
  }))
}

const maskedKinds = new WeakMap<CheckDefinition, string>()

/**
 * Returns a digest that is equal on two hosts if a check of the same service does the same on both. It leaves out the
 * host's address in a relative target. It also leaves out what a check's output would mask, because another agent can
 * test a guess by reporting its digest.
 */
export function checkDigest(
  agent: Pick<AgentApi, 'services' | 'checks' | 'expansion'>,
  id: string,
): string | undefined {
  const definition = agent.checks().get(id)?.definition
  const service = definition && agent.services().get(definition.serviceId)?.definition
  if (definition === undefined || service === undefined) return undefined
  const { kind, followsService = false, written, name } = definition
  const options = followsService ? { ...kind, address: '', url: written.HTTP } : kind
  const masked =
    maskedKinds.get(definition) ?? maskedOutput(definition, JSON.stringify(options), agent.expansion.secrets)
  maskedKinds.set(definition, masked)
  // TTL checks have no target, so their names tell them apart.
  const parts = [service.name.toLowerCase(), masked, followsService ? service.port : 0, kind.type === 'ttl' ? name : '']
  return hash('sha256', JSON.stringify(parts), 'base64url').slice(0, 10)
}
