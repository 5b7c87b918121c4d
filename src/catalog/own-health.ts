// While an agent cannot sync, it knows better than any catalog how healthy its own instances are.
import { sameData } from '../lib/data/plain-data.js'
import { sameName } from '../lib/text/same-name.js'
import { serfHealthCheckId } from '../model/catalog/health.js'
import { isServerService } from './server-service.js'
import type { Tables } from './tables.js'
import type { Check, Instance, Service } from './types.js'

/** An agent's local state. */
export interface OwnHealth {
  readonly node: string
  readonly nodeId: string
  /** Returns undefined if the agent no longer has the service. */
  tagsOf(serviceId: string): readonly string[] | undefined
  /** The checks of a service alone, or those of the node for ''. */
  checksOf(serviceId: string): readonly Check[]
}

/** How the local state of one node differs from its stored entries. */
export interface Corrections {
  readonly node: string
  /** All checks of a service, or of the node for '', if their statuses differ. */
  readonly checks: ReadonlyMap<string, readonly Check[]>
  /** By service ID. Tags can depend on checks. */
  readonly tags: ReadonlyMap<string, readonly string[]>
  readonly removedServices: ReadonlySet<string>
}

/** Returns undefined if the tables agree with the local state. The tables may hold only a part of the node. */
export function correctionsOf(
  own: OwnHealth,
  tables: Pick<Tables, 'nodes' | 'services' | 'checks'>,
): Corrections | undefined {
  const { node } = own
  // The agent may be unable to sync because another machine has its name.
  const storedId = tables.nodes.named(node)?.id ?? ''
  if (storedId !== '' && !sameName(storedId, own.nodeId)) return undefined
  const services = new Map(tables.services.ofNode(node).map(service => [service.id, service]))
  const owners = new Set([...services.keys(), ...tables.checks.ofNode(node).map(({ serviceId }) => serviceId)])
  if (services.size > 0) owners.add('')
  const checks = new Map<string, readonly Check[]>()
  for (const id of owners) {
    const corrected = correctChecks(tables.checks.ofInstance(node, id), own.checksOf(id), services.get(id))
    if (corrected !== undefined) checks.set(id, corrected)
  }
  const tags = new Map<string, readonly string[]>()
  const removedServices = new Set<string>()
  for (const service of services.values()) {
    // The cluster registers this service, so the agent's local state never has it.
    if (isServerService(service)) continue
    const local = own.tagsOf(service.id)
    if (local === undefined) removedServices.add(service.id)
    else if (!service.enableTagOverride && !sameData(local, service.tags)) tags.set(service.id, local)
  }
  return checks.size + tags.size + removedServices.size === 0 ? undefined : { node, checks, tags, removedServices }
}

/** Returns undefined if nothing differs that decides about traffic. */
function correctChecks(
  stored: readonly Check[],
  local: readonly Check[],
  service: Service | undefined,
): readonly Check[] | undefined {
  const localById = new Map(local.map(check => [check.id, check]))
  const updated = stored.flatMap(check => {
    if (check.id === serfHealthCheckId) return check
    const { status, output = '' } = localById.get(check.id) ?? {}
    if (status === undefined) return []
    return status === check.status ? check : { ...check, status, output }
  })
  const added = local
    .filter(({ id, status }) => status !== 'passing' && !stored.some(check => check.id === id))
    .map(check => ({ ...check, serviceName: service?.name ?? '', serviceTags: service?.tags ?? [] }))
  const isSame = added.length === 0 && stored.every((check, i) => check === updated[i])
  return isSame ? undefined : [...updated, ...added]
}

/** Equal for corrections that differ only in the output of checks. */
export function signatureOf({ checks, tags, removedServices }: Corrections): string {
  const statuses = [...checks].map(([owner, all]) => [owner, all.map(({ id, status }) => [id, status])])
  return JSON.stringify([statuses, [...tags], [...removedServices]])
}

export const correctedInstances = (corrections: Corrections, instances: readonly Instance[]): readonly Instance[] =>
  instances.flatMap(instance => {
    const { node, service } = instance
    if (!sameName(node.node, corrections.node)) return instance
    if (corrections.removedServices.has(service.id)) return []
    const checksOf = (owner: string): readonly Check[] =>
      corrections.checks.get(owner) ?? instance.checks.filter(({ serviceId }) => serviceId === owner)
    const tags = corrections.tags.get(service.id)
    return {
      node,
      service: tags === undefined ? service : { ...service, tags },
      checks: [...checksOf(''), ...checksOf(service.id)],
    }
  })

export const correctedChecks = (corrections: Corrections, checks: readonly Check[]): readonly Check[] =>
  checks.flatMap(check => {
    const corrected = sameName(check.node, corrections.node) ? corrections.checks.get(check.serviceId) : undefined
    return corrected === undefined ? check : corrected.filter(({ id }) => id === check.id)
  })
