// Decides which instances get the traffic for a name. DNS answers and the destinations of programs both follow it.
import type { InstanceData } from '../../model/catalog/destinations.js'
import { unhealthyState, type ServeCritical } from '../../model/catalog/serve-critical.js'
import { splitPortPrefix, type ServiceName } from '../names.js'
import type { Profile } from '../profile.js'
import { bestPriority, hasTag } from './health.js'
import { portNamed } from './instance-addresses.js'
import { nearestGroup } from './nearby.js'
import { servedInstances } from './serve-critical.js'

/** Returns a test of whether an instance has the tag and the port that a name asks for. */
export function matchesName({ tag, port }: ServiceName): (instance: InstanceData) => boolean {
  const prefixed = port === undefined ? splitPortPrefix(tag) : undefined
  const hasPort = (one: InstanceData, name: string): boolean => portNamed(one.service, name) !== undefined
  // `_metrics._tcp` is also a valid tag, so it selects the instances with either the tag or the port.
  return one =>
    (hasTag(one, tag) && (port === undefined || hasPort(one, port)))
    || (prefixed !== undefined && hasPort(one, prefixed.port) && hasTag(one, prefixed.tag))
}

/** Returns the name of the port that a name asks for; '' for the default port. */
export const portOf = ({ port, tag }: ServiceName): string => port ?? splitPortPrefix(tag)?.port ?? ''

export interface SelectionRules<One> {
  /** In lowercase. */
  readonly service: string
  readonly serveCritical: ServeCritical
  readonly countsAsHealthy: (instance: One) => boolean
  /** What an instance contributes to the answer; undefined if it has no address of the queried family. */
  readonly recordOf: (instance: One) => 'record' | 'alias' | undefined
  /** Whether `dns_config.prefer` applies. */
  readonly mayPrefer: boolean
}

/** Narrows the instances in three steps: to those that may serve, the best priority, and the nearest group, if any. */
export function selectInstances<One extends InstanceData>(
  profile: Profile,
  instances: readonly One[],
  { service, serveCritical, countsAsHealthy, recordOf, mayPrefer }: SelectionRules<One>,
) {
  const healthOf = (one: One) => (countsAsHealthy(one) ? 'healthy' : unhealthyState(one.checks))
  const served = servedInstances({ instances, healthOf, recordOf }, serveCritical)
  const best = bestPriority(served.instances)
  // The nearest critical instance may really be down.
  const prefers = mayPrefer && !best.some(one => served.unhealthy.has(one))
  const nearest = prefers ? nearestGroup(profile, service, best, one => recordOf(one) !== undefined) : undefined
  return { served, best, nearest }
}
