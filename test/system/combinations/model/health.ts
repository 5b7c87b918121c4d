import { decidingChecks, findInstance, isLocal, privateName, wholeNode } from './state.js'
import type { Check, Instance, State, Status } from './state.js'

function worst(statuses: readonly Status[]): Status {
  if (statuses.includes('critical')) return 'critical'
  return statuses.includes('warning') ? 'warning' : 'passing'
}

export const isInMaintenance = (state: State, instance: Instance): boolean =>
  isLocal(instance) && (state.drains.has(wholeNode) || state.drains.has(instance.id))

/** Whether a label declares an alias of a service that the token of the containers may not read. */
export function isDeniedAlias(state: State, instance: Instance, check: Check): boolean {
  if (check.kind !== 'alias' || instance.source !== 'label' || !state.hasAcls) return false
  return findInstance(state, check.target)?.name === privateName
}

export function checkStatus(state: State, instance: Instance, check: Check): Status {
  if (check.kind === 'alias') {
    const target = findInstance(state, check.target)
    if (target === undefined || isDeniedAlias(state, instance, check)) return 'critical'
    return instanceStatus(state, target)
  }
  if (!instance.isUp) return 'critical'
  return check.kind === 'tcp' ? 'passing' : check.result
}

export function instanceStatus(state: State, instance: Instance): Status {
  if (isInMaintenance(state, instance)) return 'critical'
  return worst(decidingChecks(instance).map(check => checkStatus(state, instance, check)))
}

export function isHealthy(state: State, instance: Instance): boolean {
  const status = instanceStatus(state, instance)
  return status === 'passing' || (status === 'warning' && !state.dns.onlyPassing)
}

/** The instance whose health an alias shows, and those that this instance mirrors in turn. */
export function mirroredBy(state: State, instance: Instance, check: Check): Instance[] {
  if (check.kind !== 'alias' || isDeniedAlias(state, instance, check)) return []
  const target = findInstance(state, check.target)
  if (target === undefined) return []
  return [target, ...decidingChecks(target).flatMap(next => mirroredBy(state, target, next))]
}
