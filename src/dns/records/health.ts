import type { InstanceData } from '../../model/catalog/destinations.js'
import { defaultPriority } from '../../model/catalog/service-fields.js'

/**
 * Whether an instance is returned: none of its own or its node's checks is critical. With `onlyPassing`, all must pass.
 */
export const isHealthy = ({ checks }: InstanceData, onlyPassing: boolean): boolean =>
  checks.every(check => (onlyPassing ? check.status === 'passing' : check.status !== 'critical'))

/** Returns an instance's SRV weight: the warning weight if any check is warning, otherwise the passing weight. */
export function weightOf({ service, checks }: InstanceData): number {
  const weight = checks.some(isWarning) ? service.weights.warning : service.weights.passing
  return Math.min(0xffff, Math.max(0, Math.trunc(weight)))
}

export const priorityOf = ({ service }: InstanceData): number => service.priority ?? defaultPriority

/** Returns the instances with the lowest priority number. */
export function bestPriority<One extends InstanceData>(instances: readonly One[]): readonly One[] {
  const best = instances.reduce((lowest, one) => Math.min(lowest, priorityOf(one)), Number.POSITIVE_INFINITY)
  return instances.filter(one => priorityOf(one) === best)
}

const isWarning = (check: InstanceData['checks'][number]): boolean => check.status === 'warning'

/** Whether an instance has the lowercase `tag`, ignoring case. '' matches every instance. */
export const hasTag = ({ service }: InstanceData, tag: string): boolean =>
  tag === '' || service.tags.some(serviceTag => serviceTag.toLowerCase() === tag)
