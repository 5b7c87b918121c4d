import { isMaintenanceCheck, serfHealthCheckId, waitingMarkerPrefix } from '../../../model/catalog/health.js'
import type { DeclaredCheck, DeclaredService, Diagnostic } from '../../../config/index.js'
import { originText, type Declarations, type OwnerOf } from '../source.js'
import type { ContainerService } from './declare.js'

const maxServices = 10_000

/** A service that a container would like to declare. */
export interface Candidate extends ContainerService {
  readonly isStopping: boolean
}

/**
 * Omits each service whose ID, or that of one of its checks, is in use: by the cluster, a file, an API client that
 * registered it first, or an earlier one of `candidates`.
 */
export function resolveConflicts(candidates: readonly Candidate[], otherOwnerOf: OwnerOf): Declarations {
  const services = new Map<string, DeclaredService>()
  const checks = new Map<string, DeclaredCheck>()
  const checkOwners = new Map<string, string>()
  const diagnostics: Diagnostic[] = []
  for (const { service, health, isStopping } of candidates) {
    const { definition, origin } = service
    const ownerOf = (kind: 'service' | 'check', id: string): string | undefined => {
      if (isReserved(kind, id)) return 'the cluster'
      const other = otherOwnerOf(kind, id, definition.id)
      // A container that is stopping must not take an ID back from a client, only to remove the service.
      if (other !== undefined && (isStopping || !other.isOverride)) return originText(other.origin)
      return kind === 'service' ? services.get(id)?.origin.file : checkOwners.get(id)
    }
    const checkIds = [...definition.checks.map(({ id }) => id), `container:${definition.id}`]
    const conflict = [['service', definition.id] as const, ...checkIds.map(id => ['check', id] as const)].find(
      ([kind, id]) => ownerOf(kind, id) !== undefined,
    )
    if (conflict !== undefined) {
      const message = `the ${conflict[0]} id ${JSON.stringify(conflict[1])} belongs to ${ownerOf(conflict[0], conflict[1]) ?? ''}`
      diagnostics.push({
        severity: 'error',
        code: 'duplicate-id',
        at: origin,
        message,
        hint: 'give one of them another id',
      })
    } else if (services.size >= maxServices) {
      const message = `containers may declare at most ${maxServices} services`
      diagnostics.push({ severity: 'error', code: 'too-large', at: origin, message })
    } else {
      services.set(definition.id, service)
      if (health !== undefined) checks.set(health.definition.id, health)
      for (const id of checkIds) checkOwners.set(id, origin.file)
    }
  }
  return { services, checks, conflicts: diagnostics }
}

const isReserved = (kind: 'service' | 'check', id: string): boolean =>
  kind === 'service'
    ? id === 'consul'
    : id === serfHealthCheckId || isMaintenanceCheck(id) || id.startsWith(waitingMarkerPrefix)
