import { checkStatus, instanceStatus, isHealthy, isInMaintenance } from './health.js'
import { decidingChecks, instancesOf, type Instance, type State } from './state.js'

/** The instances that DNS serves for a name, by the type of the query. */
export interface Served {
  readonly a: readonly Instance[]
  readonly srv: readonly Instance[]
}

const bestPriority = (instances: readonly Instance[]): number => Math.min(...instances.map(({ priority }) => priority))

const withBestPriority = (instances: readonly Instance[]): Instance[] =>
  instances.filter(({ priority }) => priority === bestPriority(instances))

export function served(state: State, name: string): Served {
  const eligible = instancesOf(state, name).filter(instance => !isInMaintenance(state, instance))
  const healthy = eligible.filter(instance => isHealthy(state, instance))
  const serveCritical = state.dns.serveCritical[name]
  if (serveCritical !== undefined && healthy.length === 0) {
    const chosen = lastResort(state, eligible, serveCritical)
    return { a: withBestPriority(chosen), srv: chosen }
  }
  if (typeof serveCritical === 'number') return fillToPercentage(state, eligible, serveCritical)
  return { a: withBestPriority(healthy), srv: healthy }
}

function isEnough(part: readonly Instance[], whole: readonly Instance[], serveCritical: true | number): boolean {
  if (serveCritical === true) return part.length > 0
  return 100 * part.length >= serveCritical * whole.length
}

/** Adds the instances with a warning to the healthy ones. If these are still too few, adds the critical ones too. */
function lastResort(state: State, candidates: readonly Instance[], serveCritical: true | number): readonly Instance[] {
  const notCritical = candidates.filter(instance => instanceStatus(state, instance) !== 'critical')
  return isEnough(notCritical, candidates, serveCritical) ? notCritical : candidates
}

/** The three steps of "Critical instances" in the DNS reference. */
function fillToPercentage(state: State, eligible: readonly Instance[], percentage: number): Served {
  const healthy = eligible.filter(instance => isHealthy(state, instance))
  const best = bestPriority(healthy)
  const candidates = eligible.filter(({ priority }) => priority >= best)

  for (const limit of candidates.map(({ priority }) => priority).sort((a, b) => a - b)) {
    const counted = candidates.filter(({ priority }) => priority <= limit)
    const chosen = counted.filter(instance => healthy.includes(instance))
    if (isEnough(chosen, counted, percentage)) return { a: chosen, srv: healthy }
  }

  const chosen = lastResort(state, candidates, percentage)
  return { a: chosen.filter(instance => healthy.includes(instance) || instance.priority === best), srv: chosen }
}

export function weightOf(state: State, instance: Instance): number {
  const hasWarning = decidingChecks(instance).some(check => checkStatus(state, instance, check) === 'warning')
  return hasWarning ? instance.weights.warning : instance.weights.passing
}

/** The instances among which a weighted answer is drawn. */
export function drawable(state: State, instances: readonly Instance[]): readonly Instance[] {
  const weighted = instances.filter(instance => weightOf(state, instance) > 0)
  return weighted.length > 0 ? weighted : instances
}
