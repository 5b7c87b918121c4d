import { sameName } from '../../lib/text/same-name.js'
import type { InstanceData } from '../../model/catalog/destinations.js'
import type { Profile } from '../profile.js'

/** What the instances of an address answer share with the agent. */
export type Proximity = 'node' | 'zone' | 'region'

const searchOrders = { off: [], zone: ['zone', 'region'], node: ['node', 'zone', 'region'] } as const

interface Group<One> {
  readonly proximity: Proximity
  readonly instances: readonly One[]
  isMember(instance: One): boolean
}

/**
 * Returns the nearest group with enough instances that `dns_config.prefer` allows; undefined means all instances.
 * @param hasAddress only these count, so that a preference never empties the answer for an address family
 */
export function nearestGroup<One extends InstanceData>(
  profile: Profile,
  service: string,
  instances: readonly One[],
  hasAddress: (instance: One) => boolean,
): Group<One> | undefined {
  for (const proximity of searchOrders[profile.prefer(service)]) {
    const isMember = (one: One): boolean => isNear(profile, proximity, one)
    const near = instances.filter(one => isMember(one) && hasAddress(one))
    if (near.length >= profile.preferMinInstances(service)) return { proximity, instances: near, isMember }
  }
  return undefined
}

function isNear({ nodeName, locality: own }: Profile, proximity: Proximity, { node, service }: InstanceData): boolean {
  if (proximity === 'node') return sameName(node.node, nodeName)
  const locality = service.locality ?? node.locality
  if (own.region === '' || locality?.region !== own.region) return false
  return proximity === 'region' || (own.zone !== '' && locality.zone === own.zone)
}
