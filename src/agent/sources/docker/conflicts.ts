import { isMaintenanceCheck, serfHealthCheckId } from '../../../model/catalog/health.js'
import type { DeclaredCheck, DeclaredService, Diagnostic } from '../../../config/index.js'
import type { LocalReads } from '../../api.js'
import { originText, type Declarations } from '../source.js'
import type { ContainerService } from './declare.js'
import { containerKind } from './kind.js'

const maxServices = 10_000

export interface AcceptedDeclarations extends Declarations {
  /** One for each service that was left out. */
  readonly diagnostics: readonly Diagnostic[]
}

/**
 * Omits each service whose ID, or that of one of its checks, is in use: by the cluster, a file, an API client that
 * registered it first, or an earlier one of `candidates`.
 * @param retainedIds the IDs that containers retain even if an API client has registered them since
 */
export function resolveConflicts(
  candidates: readonly ContainerService[],
  local: LocalReads,
  retainedIds: ReadonlySet<string>,
): AcceptedDeclarations {
  const services = new Map<string, DeclaredService>()
  const checks = new Map<string, DeclaredCheck>()
  const checkOwners = new Map<string, string>()
  const diagnostics: Diagnostic[] = []
  for (const { service, health } of candidates) {
    const { definition, origin } = service
    const ownerOf = (kind: 'service' | 'check', id: string): string | undefined => {
      const known = (kind === 'service' ? local.services() : local.checks()).get(id)?.origin
      if (isReserved(kind, id)) return 'the cluster'
      const isForeign = known !== undefined && known.source !== containerKind
      if (isForeign && (known.source.isDeclarative || !retainedIds.has(definition.id))) return originText(known)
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
  return { services, checks, diagnostics }
}

const isReserved = (kind: 'service' | 'check', id: string): boolean =>
  kind === 'service' ? id === 'consul' : id === serfHealthCheckId || isMaintenanceCheck(id)
